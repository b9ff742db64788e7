/* SPDX-License-Identifier: Apache-2.0 */
/* dependent.h - holds a change that needs the effect of another held change.
 *
 * Such a dependent change has passed every gate, or has been approved.  Its record lists its
 * prerequisites in `with`, each as a key, a NUL and the effect in 8 little-endian bytes.  release.h
 * applies the change when clients see all these effects.  If a prerequisite is rejected or
 * overwritten instead, that never happens, and the change is rejected or waits for an operator.
 *
 * The record has the cause AFTER_CUT, or UNFIT if the key has no view.  Earlier releases therefore
 * read it as a change that needs approval.
 *
 * Threads: dependent_check() runs on the writer; the rest is pure. */
#ifndef SYNC_ENGINE_DEPENDENT_H
#define SYNC_ENGINE_DEPENDENT_H

#include "shim/base/slice.h"
#include "sync/engine/gate/held_index.h"

/* Held records store this prefix and are recognized by it, so it must never change. */
#define DEPENDENT_MARK "depends on the change to "

struct prerequisite {
	struct bytes key;
	uint64_t effect;
};

struct checked_change {
	struct bytes key;
	struct shown before;
	struct shown after;
	struct bytes prerequisites; /* from the key's previous record; kept if still needed */
	bool may_be_held;	    /* Add the change to the index even if it is not held. */
};

static inline bool dependent_is_held(const struct held_record *held)
{
	struct bytes why = held->why;

	return slice_skip(&why, DEPENDENT_MARK);
}

/* If `held` has no reason and the change has prerequisites, sets `why` and `with`, in the arena.
 * Adds the change to the index if it is held for any reason. */
enum err dependent_check(struct engine *engine, const struct checked_change *change,
			 struct arena *arena, struct held_record *held);
/* Removes the first prerequisite from the list.  Returns false if there is none. */
bool dependent_take(struct bytes *list, struct prerequisite *ret_prerequisite);

#endif
