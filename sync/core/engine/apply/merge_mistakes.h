/* SPDX-License-Identifier: Apache-2.0 */
/* merge_mistakes.h - deliberate mistakes in a merge, which the simulator must detect
 * (sync/core/ledger/mistakes.h). */
#ifndef SYNC_CORE_ENGINE_APPLY_MERGE_MISTAKES_H
#define SYNC_CORE_ENGINE_APPLY_MERGE_MISTAKES_H

#include "sync/core/ledger/key.h"

/* Drops the siblings that no rule selects. */
enum err mistake_discard(struct state *state, const struct policy *policy, struct arena *arena);
/* Lists the dots of the state as the row's touches. */
enum err mistake_live_dots(const struct state *state, struct arena *arena, struct row_meta *meta);

#endif
