/* SPDX-License-Identifier: Apache-2.0 */
/* readmit.h - a hub takes back what a site still has when the site's name is added again.
 *
 * The twin of a removed site stays at the hub, and an operator may delete its keys.  The hub's
 * vector then has the dots of objects that its data lacks, which means "deleted" to a site that
 * returns.  Those deletes were a clean-up of the hub, and must not reach the site.
 *
 * Each `kedge site add` gives a twin a new cluster id.  The engine records the id with which it
 * last compared each group.  While the id differs, the group is stale as in cover.h: the hub sends
 * nothing, and compares states first.  In that comparison an object that only the site has is
 * merged as if the hub had never heard of it.  A barrier then keeps the site from reading the
 * deletes in the hub's log.  Objects that both sides have are merged as usual.
 *
 * Threads: the engine's; functions that take a space_apply, and readmit_takes_back(), run on the
 * writer. */
#ifndef SYNC_ENGINE_READMIT_H
#define SYNC_ENGINE_READMIT_H

#include "sync/engine/internal.h"

/* Call it after cover_load(). */
enum err readmit_load(struct engine *engine);
/* At the start of an engine: records the cluster id of a twin from an earlier release. */
void readmit_begin(struct engine *engine);
/* Records the cluster id where none is recorded. */
enum err readmit_put_missing(const struct engine *engine, struct space_apply *apply);
/* Records that a comparison of the group ends. */
enum err readmit_put_compared(const struct engine *engine, struct space_apply *apply,
			      enum group group);

/* Whether the site's state of a key is to be merged as if the hub had never heard of the key. */
bool readmit_takes_back(const struct engine *engine, enum group group, const struct state *ours,
			const struct state *theirs);

#endif
