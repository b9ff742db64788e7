/* SPDX-License-Identifier: Apache-2.0 */
/* move.h - the twins of a hub, with all that sync knows of them, from its own database into an etcd
 * and back.  No hub may run over either meanwhile.  What is moved goes on where it was: conflicts,
 * decisions and what waits are there, and what one side has yet to hear of the other.
 *
 * Threads: one.  Errors: in words.  What was written until then does no harm: the same once more
 * (overwrite) is right, as long as no hub has begun over it. */
#ifndef SYNC_DAEMON_MOVE_H
#define SYNC_DAEMON_MOVE_H

#include "sync/enrol/hub.h"
#include "sync/etcd/client.h"

struct move_order {
	const char *data_dir; /* of a hub that does not run; on the way back one that is new */
	const struct etcd_access *access;
	const char *ca_file; /* on the way back: the hubs' CA */
	bool overwrite;	     /* the etcd may have the sites already */
	bool is_dry_run;     /* move_out() checks and counts, and writes nothing */
};

struct moved {
	size_t sites;
	int64_t keys;
	int64_t existing_keys; /* move_out(): what the etcd had of these sites before */
};

enum err move_out(const struct move_order *order, struct moved *ret_moved,
		  char problem[STORE_PROBLEM_BYTES]);
enum err move_in(const struct move_order *order, struct moved *ret_moved,
		 char problem[STORE_PROBLEM_BYTES]);

#endif
