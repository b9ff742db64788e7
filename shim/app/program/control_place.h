/* SPDX-License-Identifier: Apache-2.0 */
/* control_place.h - the address of the control socket, for the server and for its clients. */
#ifndef SHIM_APP_PROGRAM_CONTROL_PLACE_H
#define SHIM_APP_PROGRAM_CONTROL_PLACE_H

#include "shim/app/program/control.h"

#include <sys/un.h>

/* Where the socket is.  Its path may have 107 bytes at most, and folders are often deeper: then the
 * address goes through the folder's descriptor, which stays open as long as the address is used. */
struct control_place {
	struct sockaddr_un address;
	int folder; /* -1: the path is short */
};

bool control_place_open(const char *path, struct control_place *ret_place,
			char problem[CONTROL_PROBLEM_BYTES]);
void control_place_close(struct control_place *place);
/* Returns a connected socket, or -1. */
int control_place_connect(const struct sockaddr_un *address);

#endif
