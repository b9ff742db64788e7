/* SPDX-License-Identifier: Apache-2.0 */
/* move.h - moves the twins of a hub, with their sync state, from the hub's database to an etcd and
 * back.  No hub may run on either meanwhile.  Sync continues where it stopped: conflicts,
 * decisions, pending changes and unsent changes are all preserved.  The keys of the fleet move too.
 *
 * Threads: one.
 * Errors: described in problem[].  A failed move leaves nothing harmful.  It can be repeated with
 * `overwrite`, as long as no hub has started on the target. */
#ifndef SYNC_HUB_ETCD_MOVE_H
#define SYNC_HUB_ETCD_MOVE_H

#include "sync/enrol/hub.h"
#include "sync/etcd/client.h"

#define MOVE_FLEET_KEYS "/sites.fleet/" /* written by `kedge fleet serve` */
#define MOVE_FLEET_KEYS_END "/sites.fleet0"

struct move_order {
	const char *data_dir; /* of a stopped hub; for move_in(), a new directory */
	const struct etcd_access *access;
	const char *ca_file; /* move_in(): the CA of the hubs */
	bool overwrite;	     /* the etcd may already contain the sites */
	bool is_dry_run;     /* move_out() checks and counts, and writes nothing */
};

struct move_counts {
	size_t sites;
	int64_t keys;
	int64_t existing_keys; /* move_out(): the keys that etcd already had for these sites */
};

enum err move_out(const struct move_order *order, struct move_counts *ret_moved,
		  char problem[STORE_PROBLEM_BYTES]);
enum err move_in(const struct move_order *order, struct move_counts *ret_moved,
		 char problem[STORE_PROBLEM_BYTES]);

#endif
