/* SPDX-License-Identifier: Apache-2.0 */
/* dial.h - changes the addresses of a running transport.  Open connections stay open.
 *
 * Lists end with NULL and hold up to TRANSPORT_ADDRESSES_MAX valid addresses.
 * Threads: the transport's loop. */
#ifndef SHIM_PAIR_TRANSPORT_DIAL_H
#define SHIM_PAIR_TRANSPORT_DIAL_H

#include "shim/pair/transport/transport.h"

/* Listens on these addresses and on no others. Unlike at a start, it fails for a new address that
 * the machine does not have. After a failure only a part of the list may be open. */
enum err dial_set_listen(struct transport *transport, const char *const *addresses,
			 char problem[TRANSPORT_PROBLEM_BYTES]);
/* Connects to the other member at these addresses from now on. */
void dial_set_others(struct transport *transport, const char *const *addresses);

#endif
