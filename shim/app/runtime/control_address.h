/* SPDX-License-Identifier: Apache-2.0 */
/* control_address.h - the address of the control socket, for the server and for its clients. */
#ifndef SHIM_APP_RUNTIME_CONTROL_ADDRESS_H
#define SHIM_APP_RUNTIME_CONTROL_ADDRESS_H

#include "shim/app/runtime/control.h"

#include <sys/un.h>

/* The path of a socket is limited to 107 bytes.  A longer one is reached through a descriptor of
 * its directory, which stays open while the address is in use. */
struct control_address {
	struct sockaddr_un socket;
	int directory_fd; /* -1: the path is short */
};

bool control_address_open(const char *path, struct control_address *ret_address,
			  char problem[CONTROL_PROBLEM_BYTES]);
void control_address_close(struct control_address *address);
/* Returns a connected socket, or -1. */
int control_address_connect(const struct sockaddr_un *address);

#endif
