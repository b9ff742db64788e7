/* SPDX-License-Identifier: Apache-2.0 */
/* lost_value.h - replaces the placeholder of a lost value with a peer's version of the key.
 *
 * A placeholder is never sent.  A window that needs it becomes a full resync, in which the key is
 * private, so the peer keeps its version.  The placeholder is also left out of this server's side
 * of a resync, so every resync fetches the peer's version.  That version is merged with an empty
 * context.
 *
 * Threads: the writer. */
#ifndef SYNC_CORE_ENGINE_RECOVERY_LOST_VALUE_H
#define SYNC_CORE_ENGINE_RECOVERY_LOST_VALUE_H

#include "sync/core/engine/apply/merge.h"

struct lost_value {
	const struct apply_row *row;
	const struct vector *seen; /* the writes that the row reflects */
	const struct entry *entry;
	const struct state *theirs; /* of that entry */
};

/* Decides whether the placeholder stays, and reports a replacement that may be older. */
enum err lost_value_check(struct merge *merge, const struct lost_value *lost, bool *ret_stays);

#endif
