/* SPDX-License-Identifier: Apache-2.0 */
/* limit.h - holds the changes that exceed the gate `hub-manages` (sync/core/rules/hub_limit.h).
 *
 * Unlike the other gates, this one does not believe the hub about who wrote a change.
 * Threads: the writer's, except for the inline functions. */
#ifndef SYNC_ENGINE_LIMIT_H
#define SYNC_ENGINE_LIMIT_H

#include "shim/base/slice.h"
#include "sync/core/engine/gate/reads.h"

/* Held records store these prefixes and are recognized by them, so they must never change. */
#define LIMIT_MARK "hub-manages: "
#define LIMIT_LABEL_MARK "waiting for Pod Security: "

/* Such a change stays held if the limit is widened, because it has skipped the deletion guards. */
static inline bool limit_is_exceeded(struct bytes why)
{
	return slice_skip(&why, LIMIT_MARK);
}

/* review.h applies such a workload when its namespace has the label. */
static inline bool limit_awaits_label(struct bytes why)
{
	return slice_skip(&why, LIMIT_LABEL_MARK);
}

/* Sets *ret_why, in the arena, if the value or the deletion must be held.  `row` is what the site's
 * clients see now.  A site that recovers from a loss cannot tell which volumes it had chosen, so it
 * takes those that the hub names. */
enum err limit_check(const struct reading *reading, const struct apply_row *row, bool is_recovering,
		     struct arena *arena, struct bytes *ret_why);

#endif
