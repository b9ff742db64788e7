/* SPDX-License-Identifier: Apache-2.0 */
/* restore_watch.h - notices that the hubs' etcd was restored from a snapshot.
 *
 * The key /sites.hub/epoch holds the epoch (sync/enrol/recovery.h), the etcd's cluster id, and the
 * time of a restore that no operator has confirmed yet.  A hub reads it after each read of the list
 * of sites, and before it uses that list.  Any of these is a restore:
 *
 *   - the epoch or the list is older than the one that this hub remembers
 *   - the cluster id has changed
 *   - the etcd's revision is far above that of the key, as `--bump-revision` leaves it.  Hubs write
 *     the key again long before ordinary writes have that effect.
 *
 * The hub that notices begins a new epoch, by which the others learn of the restore.
 *
 * Ownership: zeroed but for the first two members, which are borrowed.  Threads: the client's. */
#ifndef SYNC_HUB_ETCD_RESTORE_WATCH_H
#define SYNC_HUB_ETCD_RESTORE_WATCH_H

#include "sync/enrol/hub.h"
#include "sync/etcd/client.h"

#define RESTORE_KEY "/sites.hub/epoch"
/* If the hub that notices a restore remembers no list, sites may connect for this time but do not
 * sync.  Sites reconnect at least every 10 s, and each brings the removals that it has stored. */
#define RESTORE_QUARANTINE_S 15

struct restore_state {
	int64_t noticed_s; /* 0: no restore, or an operator has confirmed it */
	int64_t quarantine_until_s;
};

struct restore_watch {
	struct etcd_client *client;
	struct enrol_hub *hub;
	struct restore_state state; /* as of the last read of the list */
};

/* Returns the callbacks that read and write the list in etcd.  Each read checks for a restore. */
struct enrol_place restore_watch_place(struct restore_watch *watch);
/* An operator has checked the list of sites.  ret_was_open: there was a restore to confirm. */
enum err restore_watch_confirm(struct restore_watch *watch, bool *ret_was_open,
			       char problem[STORE_PROBLEM_BYTES]);

/* Finds out whether the hubs wrote their keys to another cluster. */
enum err restore_is_copy(struct etcd_client *client, bool *ret_is_copy,
			 char problem[STORE_PROBLEM_BYTES]);
bool restore_is_quarantine(const struct restore_state *state, int64_t now_s);

#endif
