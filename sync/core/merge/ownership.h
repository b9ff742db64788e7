/* SPDX-License-Identifier: Apache-2.0 */
/* ownership.h - merges the versions of the entries in managedFields.
 *
 * If one version of an entry simply won, the manager would not own what it has added on the other
 * side, and its next apply would not remove those fields.  A manager therefore gets the fields that
 * it owns on either side, except for those that one side has removed, or given to another manager.
 *
 * The states have exactly one birth.  `write` has the dot and the stamp for changed entries.
 * Ownership: results are in the arena.  Pure.  Errors: NOMEM (a fault). */
#ifndef SYNC_CORE_MERGE_OWNERSHIP_H
#define SYNC_CORE_MERGE_OWNERSHIP_H

#include "sync/core/merge/visible.h"

struct combined_objects {
	struct bytes result;
	struct bytes sides[2]; /* with the combined fields of the site, and of the twin */
	struct actor twin;
};

/* For a state in which the changes of both sides are effective.  Without `objects`, which may be
 * NULL, removed fields keep their managers. */
enum err ownership_merge_all(struct state *state, const struct combined_objects *objects,
			     const struct sibling *write, struct arena *arena);
/* For a state that may have a losing spec.  The entries that were written with that spec stay
 * hidden, except for those of appliers.  An object that wins as a whole keeps the entries of its
 * version.  `state->births` changes if and only if an entry does. */
enum err ownership_merge_effective(struct state *state, const struct policy *policy,
				   const struct sibling *write, struct arena *arena);

#endif
