/* SPDX-License-Identifier: Apache-2.0 */
/* readmit.h - when a removed site is added again, the hub takes back the objects that the site
 * still has.
 *
 * The twin of a removed site stays at the hub, and an operator may delete its keys.  The hub's
 * vector then has the dots of objects that its data lacks, which means "deleted" to a site that
 * returns.  Those deletes were a clean-up of the hub, and must not reach the site.
 *
 * Each `kedge site add` gives a twin a new cluster id.  The engine records the id with which it
 * last compared each group.  While the id differs, the group is stale (cover.h): the hub sends
 * nothing, and compares states first.  In that comparison the hub takes back an object that only
 * the site has, and merges the object as a new one.  A barrier then keeps the site from reading the
 * deletes in the hub's log.  Objects that both the hub and the site have are merged as usual.
 *
 * A site that was restored from a backup also has objects that were really deleted since.  So the
 * hub takes a key back only if one of the hub's own clients deleted it and the site never
 * acknowledged that delete (sync/core/ledger/unacked.h).  If the hub cannot determine that, it
 * takes the key back, because a delete can be repeated but cannot be undone.  The hub cannot
 * determine it for Events, which expire anyway, or if the site's server is not the one that
 * acknowledged last.
 *
 * Threads: the engine's.  Functions that take a space_apply or a merge run on the writer. */
#ifndef SYNC_ENGINE_READMIT_H
#define SYNC_ENGINE_READMIT_H

#include "sync/core/engine/apply/merge.h"

/* Loads the recorded cluster ids.  Call it after cover_load(). */
enum err readmit_load(struct engine *engine);
/* Records the cluster id of a twin that an earlier release created.  Call it when the engine
 * starts. */
void readmit_begin(struct engine *engine);
/* Deletes the records of deletes that the site has acknowledged. */
void readmit_tick(struct engine *engine);
/* Records the cluster id for each group that has none recorded. */
enum err readmit_put_missing(const struct engine *engine, struct space_apply *apply);
/* Records the current cluster id for the group, at the end of its comparison. */
enum err readmit_put_compared(const struct engine *engine, struct space_apply *apply,
			      enum group group);

/* Captures what readmit_takes_back() needs, before a merge is submitted to the writer. */
struct readmission readmit_prepare(const struct engine_peer *peer, enum group group);
/* Decides whether the hub ignores its own delete of the key, and merges the site's state as a new
 * object. */
enum err readmit_takes_back(const struct merge *merge, struct bytes key, const struct state *ours,
			    const struct state *theirs, bool *ret_takes);

#endif
