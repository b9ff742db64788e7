/* SPDX-License-Identifier: Apache-2.0 */
/* review.h - periodic checks of a twin's objects, at the site and at the hub.
 *
 * At a site, the review applies the changes that survey.h or stored_forms.h held once the objection
 * has gone, the workloads that limit.h held until their namespace had its label, and held deletions
 * whose cause is gone.  It also reports a node port or cluster IP that the site's apiserver
 * allocated to a second Service.  That happens if the apiserver has not yet noticed a Service from
 * the cloud.  Finally, it copies between delivered APIServices and their carriers (carrier_copy.h).
 *
 * At a hub, it deletes the Events and heartbeats of a machine that was replaced.  A site's Events
 * expire with their leases at the site, so nothing else would delete them.  It also
 * reviews what users wrote in the twin (review_twin.h).
 *
 * At the start of an engine, it releases or ignores the keys that an earlier release held for an
 * operator and that this release would not hold.
 *
 * Threads: the engine's. */
#ifndef SYNC_ENGINE_REVIEW_H
#define SYNC_ENGINE_REVIEW_H

#include "shim/base/err.h"
#include "sync/core/engine/review/review_deleted.h"
#include "sync/core/engine/review/review_twin.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The default of kube-apiserver's --event-ttl. */
#define REVIEW_ORPHAN_AGE_MS (INT64_C(3600) * 1000)

#define REVIEW_OVERRULED_MAX 16 /* An operator approves them one by one. */

struct engine;
struct kv;
struct open_key;

/* How many keys exist, and the newest of their revisions. */
struct review_tally {
	int64_t count, newest;
};

struct review_state {
	int64_t due_ms;
	int64_t held_revision;	   /* Held keys were reviewed against the store at this revision. */
	int64_t services_revision; /* Duplicates up to this revision have been reported. */
	int64_t carriers_revision; /* Changes up to this revision have been copied. */
	size_t guards_done;	   /* The next review skips this many guarded deletions. */
	uint64_t merges_seen;	   /* clock_versions at the last review of mass deletions */
	struct review_tally carriers; /* of APIServices and their carriers */
	uint64_t scope_changes;	      /* of the stamper, at the last review of held keys */
	uint64_t
		overruled[REVIEW_OVERRULED_MAX]; /* the writer's: the digests of reads_overrule() */
	size_t overruled_count;
	struct twin_review twin;
	struct deleted_review deleted;
	bool has_checked_upgrade;
	bool has_old_conflicts;
};

void review_tick(struct engine *engine);
/* review_expiry.c: the hub's part. */
void review_expire_orphans(struct engine *engine);
/* review_deletions.c: held deletions whose cause is gone. */
void review_deletions(struct engine *engine);
/* review_carriers.c: delivered APIServices. */
void review_carriers(struct engine *engine);
/* On the writer: replaces the value of `old` as a client would.  An empty value deletes the key. */
enum err review_store(struct open_key *open, const struct kv *old, struct bytes value);
/* old_data/held_keys.c: the keys that an earlier release held. */
void review_upgrade(struct engine *engine);
/* old_data/status_conflicts.c: the conflicts that an earlier release opened. */
enum err review_load_status_conflicts(struct engine *engine);
void review_status_conflicts(struct engine *engine);

#endif
