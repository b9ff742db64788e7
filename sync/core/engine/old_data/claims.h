/* SPDX-License-Identifier: Apache-2.0 */
/* claims.h - reads the claims that releases up to 0.5.0 have left in a database.
 *
 * Those releases merged a full resync key by key.  Until its end, each merged row carried a claim:
 * the ID of the peer's vector, which says which writes of that key this server has seen.  The
 * server's own vector lacks those writes, so without the claim, an object that a client has deleted
 * since would return.  No conversion can express this, because a write may have changed keys that
 * were not merged yet.  The claims therefore stay in the rows, where release 0.7.0 finds them too.
 *
 * Claims are never created, changed or sent.  They have no effect once the server's vector covers
 * them, which is the case after the next full resync with the same machine.
 *
 * Ownership: zeroed memory .. claims_fini().  Threads: any, because nothing changes after
 * claims_load(); the last two functions run on the engine's thread. */
#ifndef SYNC_CORE_ENGINE_OLD_DATA_CLAIMS_H
#define SYNC_CORE_ENGINE_OLD_DATA_CLAIMS_H

#include "sync/core/engine/engine.h"

struct claims { /* those that the server's vector did not cover at the start */
	struct claim {
		uint64_t id; /* its lowest bit is the group */
		struct vector vector;
	} list[CLAIMS_MAX];
	size_t count;
	struct vector joined[GROUPS];
};

/* Loads engine->claims.  The clock must be loaded. */
enum err claims_load(struct engine *engine);
void claims_fini(struct claims *claims);

/* Computes the writes of one key that this server has seen, if they are more than `own`.  Otherwise
 * *ret_seen stays empty.  ids: row_meta.claims. */
enum err claims_widen(const struct claims *claims, struct bytes ids, const struct vector *own,
		      struct vector *ret_seen);

/* Call it at the end of a full resync.  If the peer's vector does not cover a claim, the peer was
 * replaced or restored, and the rest of the claimed writes is lost.  The writes that did arrive are
 * then added to `gain`, because no peer can replace a value whose write no vector has. */
enum err claims_add_lost_writes(struct engine *engine, enum group group, const struct vector *peers,
				struct vector *gain);

/* Whether no window and no answer may leave.  A rollback that such a release has begun has written
 * some keys already, and the peer would take those writes for conflicts. */
bool claims_hold_back(const struct engine *engine);

#endif
