/* SPDX-License-Identifier: Apache-2.0 */
/* reach.h - changes the addresses of a running line. Open connections stay open.
 *
 * Lists end with NULL and hold up to LINE_ADDRESSES_MAX valid addresses.
 * Threads: the line's loop. */
#ifndef SHIM_PAIR_REACH_H
#define SHIM_PAIR_REACH_H

#include "shim/pair/line.h"

/* Listens on these addresses and on no others. Unlike at a start, it fails for a new address that
 * the machine does not have. After a failure only a part of the list may be open. */
enum err reach_set_listen(struct line *line, const char *const *addresses,
			  char problem[LINE_PROBLEM_BYTES]);
/* Connects to the other member at these addresses from now on. */
void reach_set_others(struct line *line, const char *const *addresses);

#endif
