/* SPDX-License-Identifier: Apache-2.0 */
/* purge.h - `kedge site remove --purge`: deletes all data that the hub has for a removed twin.
 *
 * This covers its objects, their sync state and journal, its Site object, its pause, and its files
 * in the hub's data directory.  The entry in the list of sites stays, because it is the revocation.
 * A purge is not replicated to the site: if the site joins again, it uploads its objects.
 *
 * A purge can be repeated, and an interrupted purge does no harm.  One purge runs at a time.
 * Threads: the daemon's loop. */
#ifndef SYNC_HUB_PURGE_H
#define SYNC_HUB_PURGE_H

#include "sync/host/daemon.h"

struct sync_hub;

struct purge_counts {
	int64_t keys;	 /* below /sites/NAME/ */
	int64_t records; /* sync records */
};

/* problem: the cause and the remedy; NULL if it succeeded. */
typedef void purge_done_fn(void *context, const char *problem, const struct purge_counts *counts);

struct purge_order {
	const char *name;
	bool is_dry_run; /* only counts; the site need not be removed */
	purge_done_fn *done;
	void *context;
};

/* The callback is called once, possibly before this function returns. */
void purge_start(struct sync_hub *hub, const struct purge_order *order);

#endif
