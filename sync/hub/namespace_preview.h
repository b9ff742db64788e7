/* SPDX-License-Identifier: Apache-2.0 */
/* namespace_preview.h - `kedge site set --dry-run`: counts the objects of a twin that a list of
 * namespaces excludes.  The hub would delete those that replicate
 * (sync/core/engine/resync/cover.h).
 *
 * Threads: the daemon's loop.  An etcd is read on a pool thread. */
#ifndef SYNC_HUB_NAMESPACE_PREVIEW_H
#define SYNC_HUB_NAMESPACE_PREVIEW_H

#include "sync/host/daemon.h"

struct sync_hub;

struct namespace_preview_counts {
	int64_t keys;	  /* all keys of the twin */
	int64_t left_out; /* the keys that the list excludes */
};

struct namespace_preview_order {
	const char *name;
	const char *namespaces; /* "*": all */
	/* Called once, possibly before namespace_preview_count() returns.  problem: NULL on
	 * success. */
	void (*done)(void *context, const char *problem,
		     const struct namespace_preview_counts *counts);
	void *context;
};

void namespace_preview_count(struct sync_hub *hub, const struct namespace_preview_order *order);

#endif
