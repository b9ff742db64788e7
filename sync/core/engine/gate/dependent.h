/* SPDX-License-Identifier: Apache-2.0 */
/* dependent.h - holds a change that needs the effect of another held change.
 *
 * Such a dependent change has passed every gate, or has been approved.  Its record lists its
 * prerequisites, each as a key, a NUL and the effect in 8 little-endian bytes.  release.h
 * applies the change when clients see all these effects.  If a prerequisite is rejected or
 * overwritten instead, that never happens, and the change is rejected or waits for an operator.
 *
 * A restored or new site cannot hold the deletion of an owner that it never had.  A change that
 * adds an owner therefore lists its own key, if a version without that owner has lost a conflict.
 * This prerequisite outlasts the conflict, and is met if Kubernetes would keep the object.
 *
 * A change that a gate holds lists its prerequisites too, because they may be rejected before it
 * is approved.
 *
 * The record of a dependent change has the cause AFTER_CUT, or UNFIT if the key has no view.
 * Earlier releases therefore read it as a change that needs approval.
 *
 * Threads: functions that take the engine run on the writer; the rest is pure. */
#ifndef SYNC_ENGINE_DEPENDENT_H
#define SYNC_ENGINE_DEPENDENT_H

#include "shim/base/slice.h"
#include "sync/core/engine/gate/held_index.h"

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
	bool keeps_all;		    /* That record was for the same change, or the same deletion. */
	bool may_be_held;	    /* Add the change to the index even if it is not held. */
};

static inline bool dependent_is_held(const struct held_record *held)
{
	struct bytes why = held->why;

	return slice_skip(&why, DEPENDENT_MARK);
}

/* Sets the prerequisites of `held`, in the arena.  They become its reason if it has no other.
 * Adds the change to the index if it is held for any reason. */
enum err dependent_check(struct engine *engine, const struct checked_change *change,
			 struct arena *arena, struct held_record *held);
/* Adds new protections to the prerequisites of the held deletions of namespaces and definitions.
 * A full resync merges those deletions first. */
enum err dependent_update_guarded(struct engine *engine, struct space_apply *apply);
/* Removes the first prerequisite from the list.  Returns false if there is none. */
bool dependent_take(struct bytes *list, struct prerequisite *ret_prerequisite);
bool dependent_lists(struct bytes list, struct bytes key);

#endif
