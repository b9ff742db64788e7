/* SPDX-License-Identifier: Apache-2.0 */
/* lost_edit_sync.h - keeps the tables of lost edits of a site and its twin equal.
 *
 * Each hello has the digest of the sender's table (sync/core/ledger/lost_table.h).  A server sends
 * its table if the digest differs from that of the last table on the connection, and merges each
 * table that it receives.  So both sides warn about a loss that only one of them has seen, and an
 * acknowledgment at one side ends both warnings, also after an outage.
 *
 * Threads: the engine's.  Errors: a fault ends the engine. */
#ifndef SYNC_ENGINE_LOST_EDIT_SYNC_H
#define SYNC_ENGINE_LOST_EDIT_SYNC_H

#include "sync/core/engine/apply/decide.h"

/* Merges an encoded table into the stored one.  The errors and the callback, which may be NULL, are
 * those of engine_decide(). */
enum err lost_edit_sync_merge(struct engine *engine, struct bytes table, decided_fn *fn,
			      void *context);

enum err lost_edit_sync_write_hello(struct engine *engine, struct arena *arena,
				    struct hello *hello);
void lost_edit_sync_receive(struct engine_peer *peer, struct bytes table);
/* Also starts the jobs of conflict_review.h. */
void lost_edit_sync_tick(struct engine *engine);
/* Whether a table may have to be sent or merged at a later tick. */
bool lost_edit_sync_is_busy(const struct engine *engine);

#endif
