/* SPDX-License-Identifier: Apache-2.0 */
/* learned_addresses.h - a running site stores the addresses that its hub advertises, passes them to
 * its links, and reports to the hub which addresses are durable.
 *
 * Threads: the daemon's loop.  Errors: a failed write is logged and repeated. */
#ifndef SYNC_HOST_LEARNED_ADDRESSES_H
#define SYNC_HOST_LEARNED_ADDRESSES_H

#include "sync/enrol/address_book.h"

struct sync_daemon;

struct learned_addresses {
	struct address_book book;
	char text[ADDRESS_LIST_TEXT_BYTES]; /* of the book, for the hello and the status */
	bool is_pending; /* The next two, from the hub's last hello, are not stored yet. */
	struct address_list advertised;
	char working[LINK_ADDRESS_BYTES];
	int64_t retry_ms;
};

/* Call it once the links exist, and whenever this member of a pair takes over. */
void learned_addresses_load(struct sync_daemon *daemon);
void learned_addresses_receive(struct sync_daemon *daemon, struct bytes advertised);
void learned_addresses_tick(struct sync_daemon *daemon);

#endif
