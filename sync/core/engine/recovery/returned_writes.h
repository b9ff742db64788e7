/* SPDX-License-Identifier: Apache-2.0 */
/* returned_writes.h - keeps a doubted write that a restored or rescued database brings back.
 *
 * After a repair, a vector can have the dot of a write that was lost in part.  It marks such dots
 * as doubted (sync/core/ledger/loss_record.h).  If one side has a value with such a dot and the
 * other lacks it, that value was either lost, or replaced later.
 *
 * - If the other side still has what that value replaced, it has never applied the write.  The dot
 *   is taken out of that side's context, so the value survives.  Both sides decide this alike.
 * - Otherwise, nothing tells a loss from a deletion.  The merge removes the value, so no deleted
 *   key returns, and the database that has returned saves it in its conflict journal.
 *
 * Not every recovery has left such marks.  So a database that has returned also doubts its own
 * unacknowledged writes if the peer knows an incarnation of this server that the database lacks.
 *
 * Threads: the writer. */
#ifndef SYNC_CORE_ENGINE_RECOVERY_RETURNED_WRITES_H
#define SYNC_CORE_ENGINE_RECOVERY_RETURNED_WRITES_H

#include "sync/core/engine/apply/merge.h"
#include "sync/core/ledger/journal.h"

/* If `holder` has doubted writes that the side with `state` and `context` has provably never
 * applied, replaces the context's vector by a smaller one in `room`, which must be empty. */
enum err returned_writes_narrow(const struct side *holder, const struct state *state,
				struct context *context, struct vector *room);

/* journal_ended() for the local state.  A doubted write counts as unseen, and is also saved if only
 * its field is removed.  That applies until this server has adopted the doubt itself. */
enum err returned_writes_journal(const struct merge *merge, const struct ending *ending,
				 const struct state *old, const struct state *merged);

#endif
