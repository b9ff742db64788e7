/* SPDX-License-Identifier: Apache-2.0 */
/* narrowing.h - `kedge site set --dry-run`: counts the objects of a twin that a list of namespaces
 * leaves out.  The hub would delete those that replicate (sync/engine/cover.h).
 *
 * Threads: the loop's.  An etcd is read in the loop's pool. */
#ifndef SYNC_DAEMON_NARROWING_H
#define SYNC_DAEMON_NARROWING_H

#include "sync/daemon/daemon.h"

struct narrowing_counts {
	int64_t keys;	  /* of the twin */
	int64_t left_out; /* of those */
};

struct narrowing_order {
	const char *name;
	const char *namespaces; /* "*": all */
	/* Called once, possibly before narrowing_count() returns.  problem: NULL on success. */
	void (*done)(void *context, const char *problem, const struct narrowing_counts *counts);
	void *context;
};

void narrowing_count(struct sync_daemon *daemon, const struct narrowing_order *order);

#endif
