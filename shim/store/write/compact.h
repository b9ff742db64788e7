/* SPDX-License-Identifier: Apache-2.0 */
/* compact.h - the sweep: removes, in slices between commits, the rows that a compaction made
 * unneeded.
 *
 * After a compaction at R that is, of each key, what is older than its newest visible version at or
 * below R, and that one too where it is a tombstone below R.  The newest row of any kind stays
 * beside a version that stays, and for as long as it has meta.
 *
 * Threads: the writer's alone.
 * Rule: it sweeps at pins_floor(), so neither above the compaction nor above what a reader holds;
 * what pins hold back is taken when they are gone.
 * Order: the index gives rows in key order, scattered over the whole log.  They are gathered first
 * and deleted in row order, so that neighbours in one page go together: a tenth of the WAL.
 * Limits: one step is either SWEEP_SLICE_KEYS keys looked at or one transaction of at most
 * SWEEP_SLICE_ROWS deletes, so neither a write nor the WAL ever waits for more.
 * Restart: a pass that did not end starts over; it finds the rows that are left.  Its target is in
 * the database from its first deletion on, so that store_swept() never promises rows that went. */
#ifndef SHIM_STORE_WRITE_COMPACT_H
#define SHIM_STORE_WRITE_COMPACT_H

#include "shim/store/internal.h"

/* Rows gathered before they are deleted: 1 MiB of numbers, sorted in about 10 ms. */
#define SWEEP_GATHER_ROWS_MAX (128 * 1024)
/* A slice of this size takes about as long as a sync of a fast disk. */
#define SWEEP_SHORT_SLICE_ROWS 125

struct sweeper {
	struct store *store;
	struct conn *conn;
	int64_t swept; /* nothing unneeded at this revision is left */
	bool active;   /* a pass is under way */
	bool noted;    /* ... and the database says so */
	int64_t target;
	struct index_sweep cursor;
	int64_t *rows; /* out of the index, not yet out of the log */
	size_t row_count;
	size_t row_capacity;
	bool rows_sorted; /* deleting has begun */
	size_t rows_deleted;
	int64_t short_until_ns; /* see sweeper_note_commit() */
};

void sweeper_init(struct sweeper *sweeper, struct store *store, struct conn *conn, int64_t swept);
void sweeper_fini(struct sweeper *sweeper);

/* Something is left to sweep; it may be held by pins. */
bool sweeper_pending(const struct sweeper *sweeper);
/* All that pins leave free is gone. */
bool sweeper_settled(const struct sweeper *sweeper);
/* Clients wait for the slice that is under way, so slices are short while small commits arrive.
 * Each slice costs a sync, so they stay long on a slow disk, in an idle store, and where short ones
 * could fall behind the writes. */
void sweeper_note_commit(struct sweeper *sweeper, size_t rows, bool may_shorten);
bool sweeper_has_short_slices(const struct sweeper *sweeper);
/* One slice.  ret_worked is false when pins hold back everything.  NO_SPACE: later again. */
enum err sweeper_step(struct sweeper *sweeper, bool *ret_worked);

#endif
