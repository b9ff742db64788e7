/* SPDX-License-Identifier: Apache-2.0 */
/* combination_hold.h - ends the holds of changes that wait for their combination.
 *
 * The conflict then becomes effective by the rules.  The combiner can still combine it later.
 * Errors: those of the store; NOMEM (a fault). */
#ifndef SYNC_CORE_ENGINE_COMBINE_COMBINATION_HOLD_H
#define SYNC_CORE_ENGINE_COMBINE_COMBINATION_HOLD_H

#include "sync/core/engine/internal.h"
#include "sync/core/ledger/key.h"

/* On the writer, in a job that has called held_index_load().  ret_was_held: the key had a hold. */
enum err combination_hold_end(struct engine *engine, struct open_key *open, bool *ret_was_held);
/* On the engine's thread: updates combiner.has_holds.  It ends the holds whose versions can no
 * longer be combined, and all holds if they have lasted too long. */
void combination_holds_review(struct engine *engine);

#endif
