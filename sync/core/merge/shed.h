/* SPDX-License-Identifier: Apache-2.0 */
/* shed.h - makes a state with too many conflicting versions small enough to be stored.
 *
 * Only versions that are not effective are removed, in the order of their dots, so that two sites
 * with the same state and rules remove the same ones.  The birth and the sibling with the highest
 * dot always stay.  Sites with different rules therefore cannot remove all versions between them.
 * The caller keeps what was removed (sync/core/engine/apply/overflow.h).
 *
 * Ownership: as in state.h.  Pure; any thread.  Errors: NOMEM (a fault). */
#ifndef SYNC_CORE_MERGE_SHED_H
#define SYNC_CORE_MERGE_SHED_H

#include "sync/core/merge/visible.h"

/* An upper estimate of the size of the state's meta, even if none of its values is effective. */
size_t state_weight(const struct state *state);

/* The result weighs more than bytes_max only if no further version may be removed. */
enum err state_shed(const struct state *state, const struct policy *policy, size_t bytes_max,
		    struct arena *arena, struct state *ret_state);

#endif
