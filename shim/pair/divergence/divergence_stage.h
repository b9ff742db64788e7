/* SPDX-License-Identifier: Apache-2.0 */
/* divergence_stage.h - keeps the peer's split-brain changes on disk until all have arrived, and
 * then merges them so that clients see them in one step.
 *
 *     pair/merge              the split, the sender's leases, and the size of the staged changes
 *     pair/merge/staged/KEY   a change, from the base that both members share to its newest state
 *     pair/merge/done/KEY     a merged change that the sender may send again
 *
 * The records of kept writes (kept_writes.h) have "-kept" before the last slash.
 *
 * A sender that has stopped serving cannot record that its changes have arrived, so it repeats them
 * if an answer is lost.  The state in the `done` record is then the base.
 *
 * Threads: the writer, except for divergence_stage_bytes().  Each call does a bounded part of the
 * work, and is repeated in a new commit while it sets *ret_has_more. */
#ifndef SHIM_PAIR_DIVERGENCE_DIVERGENCE_STAGE_H
#define SHIM_PAIR_DIVERGENCE_DIVERGENCE_STAGE_H

#include "shim/pair/divergence/common_base.h"

/* Stages a batch, after removing the records of any other split. */
enum err divergence_stage_add(struct apply *apply, struct received_batch *received,
			      bool *ret_has_more);
enum err divergence_stage_bytes(struct store_reader *reader, int64_t *ret_bytes);
/* Merges staged changes.  Clients wait (client_wait.h) until none are left. */
enum err divergence_stage_reveal(struct apply *apply, struct pair_core *core, bool *ret_has_more);
/* Removes all records.  No reveal may be under way. */
enum err divergence_stage_clean(struct apply *apply, bool *ret_has_more);

#endif
