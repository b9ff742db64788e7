/* SPDX-License-Identifier: Apache-2.0 */
/* load.h - the start: one scan of the log rebuilds the index and what hangs on which lease.
 *
 * Threads: before there are any others.  Cost: 1 to 2 us per retained row; no value is read. */
#ifndef SHIM_STORE_LOAD_H
#define SHIM_STORE_LOAD_H

#include "shim/store/db/schema.h"
#include "shim/store/internal.h"

/* Fills store->index, store->lessor, store->newest_row and store->live_sum.  DAMAGED: a row is
 * corrupt, out of place or missing. */
enum err load_all(struct store *store, struct conn *conn, char problem[STORE_PROBLEM_BYTES]);

/* Above the compaction every revision has its rows, numbered without a gap, so a row that is gone,
 * stands twice or stands in another's place is noticed: whether `row` may follow `before`, and
 * whether the newest one may be the last.  Only live_sum.h notices rows that are missing below the
 * compaction, or from the end of the newest revision. */
bool load_follows(const struct row *row, int64_t before, int64_t compacted);
bool load_is_whole(int64_t newest, int64_t head, int64_t compacted);
bool load_lease_is_sound(int64_t id, int64_t ttl_seconds);

/* Publishes the head and the client wait of the loaded store. */
enum err load_head(struct store *store, struct conn *conn, const struct schema_numbers *numbers);

/* Gives the index of a stopped store to the caller.  Only store_close() may follow. */
struct index *load_take_index(struct store *store);

/* Whether the log may be an earlier state of its tree, which a dropped write of the root leaves:
 * there is no sum, and the log ends before the compaction.  A jump of the head looks the same. */
bool load_may_be_old_tree(int64_t sum_revision, int64_t newest, int64_t compacted);
/* DAMAGED if a rollback may be such a tree, and the store has `recovers_rows`.  The resync after a
 * rollback would take each missing row for a deletion. */
enum err load_check_rollback(const struct store *store, struct conn *conn,
			     const struct schema_numbers *numbers);

#endif
