/* SPDX-License-Identifier: Apache-2.0 */
/* remains.h - what is left of one database: its rows, the gaps between them, and its numbers.
 *
 * After damage in the WAL, it combines the newest consistent state with the intact later rows.
 *
 * Ownership: remains_open(), then remains_close(), which accepts NULL.  Threads: one. */
#ifndef SHIM_REPAIR_REMAINS_H
#define SHIM_REPAIR_REMAINS_H

#include "shim/repair/salvage.h"
#include "shim/store/live_sum.h"

struct remains {
	struct image *image;
	struct salvage views[IMAGE_FILE + 1];
	struct salvage *small; /* the view that supplies the tables other than the log */
	struct catalog *log;
	unsigned losses; /* enum rebuild_loss, except those of the log */
	bool is_damaged; /* placeholders do not count */

	uint64_t cluster_id; /* 0: unknown */
	int64_t head;
	int64_t compacted;
	int64_t swept;		  /* no row that is unneeded at this revision is left */
	int64_t sweeping;	  /* no row that is needed at this revision or later was removed */
	int64_t contiguous_after; /* every later revision must have its rows */
	struct live_sum sum;
	bool has_dropped_write; /* rows are missing or back, and nothing shows where */
};

/* Set is_foreign if adopt_would() has found that the pages only need new checksums. */
enum err remains_open(const char *db_path, bool is_foreign, struct remains **ret_remains);
void remains_close(struct remains *remains);

/* Without a sum, the compacted history becomes a gap if intact pages contradict each other. */
void remains_check_structure(struct remains *remains, const char *db_path);
/* The same if load_may_be_old_tree() is true. */
void remains_doubt_old_tree(struct remains *remains);
/* Turns rows with a damaged header into gaps.  Where revisions must be contiguous, the row numbers
 * then decide what is missing.  With is_head_exact, nothing is missing after the head.  If the rows
 * contradict the stored sum, the whole compacted history is a gap. */
enum err remains_find_gaps(struct remains *remains, bool is_head_exact);
/* If the rows contradict the stored sum although no gap explains that, all revisions up to
 * `through` become a gap. */
enum err remains_check_sum(struct remains *remains, int64_t through);

static inline int64_t last_row_of(int64_t revision)
{
	return ROW_OF(revision > 0 ? revision : 0, REV_SUB_MAX);
}

#endif
