/* SPDX-License-Identifier: Apache-2.0 */
/* twin.h - what a second store with the same history needs beside each group (group.h): all there
 * is at one moment, and to stand still while another one leads.
 *
 * Ownership: a moment is the caller's until moment_fini().  Threads: as each function says.
 * Memory: a moment holds all leases and all records of sync, but no rows. */
#ifndef SHIM_STORE_TWIN_H
#define SHIM_STORE_TWIN_H

#include "shim/store/conn.h"
#include "shim/store/schema.h"

struct moment {
	struct schema_numbers numbers;
	struct group_lease *leases;
	size_t lease_count;
	struct group_state *states; /* by name */
	size_t state_count;
	struct arena arena;
};

/* On the writer's thread, inside after_commit(): what is on the disk now is what the reader will
 * see.  Hand it to another thread soon, for the WAL is held. */
enum err moment_hold(struct store_reader *reader);
/* Reads all but rows, and lets the WAL go.  Without moment_hold(): what is on the disk. */
enum err moment_read(struct store_reader *reader, struct moment *ret_moment);
void moment_fini(struct moment *moment);

/* Rows as they are stored, whatever was compacted: the next ones from *next on (ROW_OF()), up to
 * the revision `to`.  One slice a call, so that the WAL is not held while somebody waits between;
 * *next is INT64_MAX after the last.  The caller holds the log (store_hold_open()); what a row
 * points to lives during the call. */
typedef enum err twin_row_fn(void *context, const struct row *row);
enum err twin_rows(struct store_reader *reader, int64_t *next, int64_t to, twin_row_fn *fn,
		   void *context);

/* Before store_start(): the head without the newest group that gave out revisions.  The other store
 * may lack that one, unless it is swept. */
enum err twin_before_newest(struct store_reader *reader, int64_t *ret_revision);

/* The time of leases stands still until store_lead(). */
void store_follow(struct store *store);
/* Then the writer takes no group.  Any thread, and at once. */
bool store_is_defragmenting(const struct store *store);

#endif
