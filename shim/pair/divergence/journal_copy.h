/* SPDX-License-Identifier: Apache-2.0 */
/* journal_copy.h - carries the conflict journal of a split brain to the member that stays leader.
 *
 * If the sender synced during the split, a write of its clients may be only in its journal.  The
 * entries keep their names (sync/core/ledger/records.h), because the members used different
 * revisions.
 *
 * Threads: journal_copy_read() runs on the reader's thread, and journal_copy_write() on the
 * writer. */
#ifndef SHIM_PAIR_DIVERGENCE_JOURNAL_COPY_H
#define SHIM_PAIR_DIVERGENCE_JOURNAL_COPY_H

#include "shim/pair/divergence/divergence_log.h"

/* Whether the cursor is inside the journal, which is read before the divergence log. */
bool journal_copy_is_under_way(const struct divergence_cursor *cursor);
/* Adds about bytes_max of entries to the batch, in the arena.  At the end of the journal, the
 * cursor moves to the start of the log. */
enum err journal_copy_read(struct store_reader *reader, struct divergence_cursor *cursor,
			   size_t bytes_max, struct arena *arena,
			   Kedge__Stream__PairMergeBatch *batch);
enum err journal_copy_write(struct apply *apply, const Kedge__Stream__PairMergeBatch *batch);

#endif
