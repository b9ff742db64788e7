/* SPDX-License-Identifier: Apache-2.0 */
/* addresses.h - the IP:PORT addresses of one member, as struct member_record stores them: up to
 * TRANSPORT_ADDRESSES_MAX strings, followed by empty ones.
 *
 * Plain values.  Errors: a message in problem[]. */
#ifndef SHIM_PAIR_TRANSPORT_ADDRESSES_H
#define SHIM_PAIR_TRANSPORT_ADDRESSES_H

#include "shim/pair/state.h"

#include <sys/socket.h>

struct addresses {
	char list[TRANSPORT_ADDRESSES_MAX][PAIR_ADDRESS_BYTES];
};

/* Converts IP:PORT, and returns the size of the result, or 0 if the text is invalid. */
socklen_t addresses_to_socket(const char *text, struct sockaddr_storage *ret_place);
/* Whether this machine has the IP address.  It asks the kernel, and does not block. */
bool addresses_is_local(const struct sockaddr_storage *place, socklen_t place_bytes);
/* Parses the value of --address. NULL and "" are an empty list. */
bool addresses_parse(const char *text, struct addresses *ret_addresses,
		     char problem[PAIR_PROBLEM_BYTES]);
/* Appends one address unless the list has it. False: it is invalid, or the list is full. */
bool addresses_add(struct addresses *addresses, const char *address);
bool addresses_add_all(struct addresses *addresses, const char more[][PAIR_ADDRESS_BYTES]);
/* Fills a NULL-terminated list of pointers into `addresses`, and returns their number. */
size_t addresses_list(const char addresses[][PAIR_ADDRESS_BYTES],
		      const char *ret_list[TRANSPORT_ADDRESSES_MAX + 1]);

#endif
