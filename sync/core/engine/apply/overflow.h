/* SPDX-License-Identifier: Apache-2.0 */
/* overflow.h - keys whose conflicting versions exceed what a row can store.
 *
 * A merge cannot refuse a version, because the vector would then either claim a write that it lacks
 * or stop at that write.  So the merge sets versions that are not effective aside
 * (sync/core/merge/shed.h) and keeps them in the conflict journal, where an operator can inspect
 * them.  The key and all other keys continue to replicate.
 *
 * Peers read the smaller state as if a client had superseded those versions unseen.  The journal of
 * a hub may overflow before a writer reconnects, so the writer does not rely on the digests of
 * sync/core/ledger/unseen.h: it keeps every value of its own that a very large state supersedes.
 *
 * Threads: the writer's. */
#ifndef SYNC_ENGINE_OVERFLOW_H
#define SYNC_ENGINE_OVERFLOW_H

#include "sync/core/engine/apply/merge.h"

/* Replaces a merged state that is too large.  ret_is_shed: every peer must receive the new row. */
enum err overflow_shed(struct merge *merge, struct bytes key, const struct policy *policy,
		       struct state *merged, bool *ret_is_shed);

/* The list of values that the entry's sender has superseded unseen, or may have set aside. */
struct bytes overflow_unseen(const struct entry *entry);

#endif
