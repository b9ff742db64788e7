/* SPDX-License-Identifier: Apache-2.0 */
/* replica.h - what replication needs from the store besides groups of writes (group.h): a
 * consistent snapshot of its state, and a mode in which the store makes no writes of its own.
 *
 * Ownership: the caller releases a replica_state with replica_state_fini().
 * Threads: see each function.
 * Memory: a replica_state holds all leases, but no state records and no rows. */
#ifndef SHIM_STORE_REPLICA_H
#define SHIM_STORE_REPLICA_H

#include "shim/store/db/conn.h"
#include "shim/store/db/schema.h"
#include "shim/store/live_sum.h"

struct replica_state {
	struct schema_numbers numbers;
	struct live_sum sum;
	struct group_lease *leases;
	size_t lease_count;
};

/* Opens a read transaction, so that the reader sees exactly what is committed now.  Call it on the
 * writer's thread, inside after_commit().  Pass the reader to another thread soon, because the
 * transaction blocks WAL checkpoints. */
enum err replica_state_hold(struct store_reader *reader);
/* Ends that transaction, if it is open. */
enum err replica_state_release(struct store_reader *reader);
/* Without an earlier replica_state_hold(), it reads the newest stored state, in which deferred
 * grants and expiries have taken effect.  No group may be replayed during such a call. */
enum err replica_state_read(struct store_reader *reader, struct replica_state *ret_replica);
void replica_state_fini(struct replica_state *replica);

/* Reads stored rows, including compacted ones, from row *next (see ROW_OF()) up to revision `to`.
 * Each call reads one slice, so that no transaction is open while the caller waits.  After the last
 * slice, *next is INT64_MAX.  The caller must pin the log with store_hold_open().  A row's bytes
 * are valid only during the callback. */
typedef enum err replica_row_fn(void *context, const struct row *row);
enum err replica_rows(struct store_reader *reader, int64_t *next, int64_t to, replica_row_fn *fn,
		      void *context);
/* The same, but of each value only the size is known, so a placeholder causes no error. */
enum err replica_row_headers(struct store_reader *reader, int64_t *next, int64_t to,
			     replica_row_fn *fn, void *context);

/* Returns the head before the newest group that allocated revisions.  The other member may lack
 * that group, unless it is already swept.  Call this before store_start(). */
enum err replica_before_newest(struct store_reader *reader, int64_t *ret_revision);

/* Whether the store is configured to defer writes (deferred.h). */
bool store_defers(const struct store *store);
/* The newest published revision that no crash may lose.  All later ones were deferred. */
int64_t store_required(const struct store *store);
/* The previous process may have acknowledged deferred writes up to this revision, and lost them.
 * The head must reach it before the store accepts writes, unless the other store supplies them. */
int64_t store_lost_until(const struct store *store);
/* The other store has supplied every acknowledged write. */
void store_forget_lost(struct store *store);

/* For a reader that reads each page once.  The allocator would keep a large cache after its use. */
enum err replica_use_small_cache(struct store_reader *reader);

/* Stops the expiry of leases until store_lead(). */
void store_follow(struct store *store);
/* The writer accepts no group while it defragments.  Any thread may call this; it does not
 * block. */
bool store_is_defragmenting(const struct store *store);
/* Whether the next start would open the database that the store has open.  It may block on the
 * disk. */
bool store_is_in_place(const struct store *store);

#endif
