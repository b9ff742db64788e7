/* SPDX-License-Identifier: Apache-2.0 */
/* withdrawals.h - deletes the records of sync/core/ledger/withdrawn.h when the peer has seen them.
 *
 * An acknowledgment is not enough, because the peer's earlier deletions may still be on their way.
 * The record ends when this site has merged all of a vector of the peer that contains the write,
 * and no gate of the peer holds the key.
 *
 * Threads: the engine's thread. */
#ifndef SYNC_CORE_ENGINE_GATE_WITHDRAWALS_H
#define SYNC_CORE_ENGINE_GATE_WITHDRAWALS_H

#include "sync/core/engine/engine.h"

/* The engine must have no jobs, so that every received window has been merged. */
void withdrawals_expire(struct engine *engine);

#endif
