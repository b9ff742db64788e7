/* SPDX-License-Identifier: Apache-2.0 */
/* restore_watch.h - notices that the hubs' etcd was restored from a snapshot, and makes it safe.
 *
 * The key /sites.hub/epoch holds the epoch (sync/enrol/recovery.h), the etcd's cluster id, and the
 * time of a restore that no operator has confirmed yet.  Hubs write it again about once a second
 * while anything else is written, so its version shows the age of a snapshot.  A hub reads it after
 * each read of the list of sites, and before it uses that list.  Any of these is a restore:
 *
 *   - the epoch, the key's version or the list is older than the one that this hub remembers
 *   - the cluster id in the key is not that of the etcd
 *   - the etcd's revision is far above that of the key, as `--bump-revision` leaves it
 *
 * Whoever has only its own memory as evidence first writes the cluster id 0, so that all others see
 * the restore too.  A hub then holds the Placements.  Last, one transaction deletes the witness's
 * votes and begins a new epoch.  Any hub repeats these steps after a crash, and none repeats them
 * in the new epoch.
 *
 * Ownership: zeroed but for the first two members, which are borrowed.  Threads: the client's. */
#ifndef SYNC_HUB_ETCD_RESTORE_WATCH_H
#define SYNC_HUB_ETCD_RESTORE_WATCH_H

#include "sync/enrol/hub.h"
#include "sync/etcd/client.h"

#define RESTORE_KEY "/sites.hub/epoch"
#define RESTORE_VOTES "/sites.hub/witness" /* a slash and the pair's id follow */
/* If the hub that notices a restore remembers no list, sites may connect for this time but do not
 * sync.  Sites reconnect at least every 10 s, and each brings the removals that it has stored. */
#define RESTORE_QUARANTINE_S 15

/* The key as it was last read.  Zeroed: it was never read, or did not exist. */
struct restore_position {
	int64_t epoch;
	int64_t version;
};

struct restore_state {
	int64_t noticed_s; /* 0: no restore, or an operator has confirmed it */
	int64_t quarantine_until_s;
	int64_t held_placements;
	struct restore_position position;
};

struct restore_watch {
	struct etcd_client *client;
	struct enrol_hub *hub;
	struct restore_state state; /* as of the last read of the list */
	int64_t upkeep_ms;	    /* The key is not refreshed before this time. */
	int64_t released_epoch;	    /* No Placement is on hold in this epoch. */
};

/* Returns the callbacks that read and write the list in etcd.  Each read checks for a restore. */
struct enrol_place restore_watch_place(struct restore_watch *watch);
/* An operator has checked the list of sites.  ret_was_open: there was a restore to confirm. */
enum err restore_watch_confirm(struct restore_watch *watch, bool *ret_was_open,
			       char problem[STORE_PROBLEM_BYTES]);

/* For those who act on the etcd's keys without waiting for a hub: call it after reading them.
 * OK: no restore has happened since *position, which advances.  OVERTAKEN: the same, except that a
 * new epoch has begun, so what was read before is void.  AGAIN: etcd was restored, and no hub has
 * made it safe yet.  TIMEOUT: the call failed.  A store without the key has no hubs, and is OK. */
enum err restore_check(struct etcd_client *client, struct restore_position *position,
		       char problem[STORE_PROBLEM_BYTES]);
/* Finds out whether the hubs wrote their keys to another cluster. */
enum err restore_is_copy(struct etcd_client *client, bool *ret_is_copy,
			 char problem[STORE_PROBLEM_BYTES]);
bool restore_is_quarantine(const struct restore_state *state, int64_t now_s);

#endif
