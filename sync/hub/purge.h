/* SPDX-License-Identifier: Apache-2.0 */
/* purge.h - `kedge site remove --purge`: deletes all that the hub has of a removed twin.
 *
 * That is its objects, the states and journal that sync keeps of them, its Site object, its pause,
 * and its files in the hub's data directory.  The entry in the list of sites stays, because it is
 * the revocation.  Nothing of a purge reaches the site: if it joins again, it uploads its objects.
 *
 * A purge can be repeated, and one that was interrupted does no harm.  One runs at a time.
 * Threads: the loop's. */
#ifndef SYNC_DAEMON_PURGE_H
#define SYNC_DAEMON_PURGE_H

#include "sync/daemon/daemon.h"

struct purge_counts {
	int64_t keys;	 /* below /sites/NAME/ */
	int64_t records; /* of sync */
};

/* problem: the cause and the remedy; NULL if it succeeded. */
typedef void purge_done_fn(void *context, const char *problem, const struct purge_counts *counts);

struct purge_order {
	const char *name;
	bool is_dry_run; /* only counts; the site need not be removed */
	purge_done_fn *done;
	void *context;
};

/* The callback comes once, maybe from within the call. */
void purge_start(struct sync_daemon *daemon, const struct purge_order *order);

#endif
