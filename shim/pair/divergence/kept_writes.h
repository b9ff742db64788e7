/* SPDX-License-Identifier: Apache-2.0 */
/* kept_writes.h - finds the writes of a database that cannot be merged and goes to a kept file, for
 * example one that an operator has put back after a recovery.
 *
 * Such writes have no common base.  The leader cannot tell a key that it never had from one that
 * its clients have deleted, so it only lists them in its conflict journal.  They travel through the
 * steps of the merge (divergence_send.h).
 *
 * Threads: kept_writes_range() runs on the pair's loop, and kept_writes_read() on the reader's
 * thread. */
#ifndef SHIM_PAIR_DIVERGENCE_KEPT_WRITES_H
#define SHIM_PAIR_DIVERGENCE_KEPT_WRITES_H

#include "shim/pair/core.h"

struct kept_source {
	const struct pair_core *core;
	struct store_reader *reader;
	size_t bytes_max; /* of one batch */
};

/* The member must have stopped serving, and must have compared its lineage with the leader's. */
struct kept_range kept_writes_range(const struct pair_core *core);
/* Whether the cursor is inside these writes, which are read before the journal. */
bool kept_writes_are_under_way(const struct divergence_cursor *cursor);
/* Adds about bytes_max of writes to the batch, in the arena.  At their end, the cursor returns to
 * the start. */
enum err kept_writes_read(const struct kept_source *source, struct divergence_cursor *cursor,
			  struct arena *arena, Kedge__Stream__PairMergeBatch *batch);

#endif
