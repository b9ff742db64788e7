/* SPDX-License-Identifier: Apache-2.0 */
/* review_deleted.h - drops the deleted objects (sync/core/ledger/deleted.h) that have expired, that
 * the rules no longer allow, or for which the store has no space.
 *
 * Threads: the engine's. */
#ifndef SYNC_ENGINE_REVIEW_DELETED_H
#define SYNC_ENGINE_REVIEW_DELETED_H

#include "sync/core/engine/apply/decide.h"

struct deleted_review {
	bool is_counted; /* The entries were examined under the present rules. */
	uint64_t scope_changes;
	int64_t offset_ms; /* of the wall clock from the monotonic one; 0 before the first tick */
	int64_t expiry_due_ms; /* monotonic; nothing expires before this time */
	int64_t space_due_ms;  /* monotonic */
	int64_t oldest_ms;     /* wall; no entry is older */
};

/* Call it at each tick while the engine has no jobs.  Returns whether it has added one. */
bool review_deleted(struct engine *engine);

/* Erases these entries, of which only the revisions and keys count.  They must live until the
 * callback.  The callback and the errors are those of engine_decide(). */
enum err engine_forget_deleted(struct engine *engine, const struct deleted_entry *entries,
			       size_t count, decided_fn *fn, void *context);

#endif
