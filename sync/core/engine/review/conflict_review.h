/* SPDX-License-Identifier: Apache-2.0 */
/* conflict_review.h - visits the conflicts that need work after their merge.
 *
 * It completes the records of siblings that do not say whether an edit was lost, and passes the
 * records of Helm releases to helm_winner.h (sync/core/ledger/siblings.h has both marks).
 *
 * Threads: the engine's.  Errors: a job that fails is repeated later. */
#ifndef SYNC_ENGINE_CONFLICT_REVIEW_H
#define SYNC_ENGINE_CONFLICT_REVIEW_H

#include "sync/core/engine/engine.h"

/* Adds a job for the next keys.  Call it while the engine has no job. */
void conflict_review_start(struct engine *engine);

#endif
