/* SPDX-License-Identifier: Apache-2.0 */
/* internal.h - what the files of the store share; nobody above the store includes it.
 *
 * Locks, each a leaf, none held across SQLite: index_lock guards `index` (readers take the shared
 * side for one slice of a scan, the writer the exclusive one for each change; the writer reads
 * without it, for nobody else changes the index); lease_lock guards `lessor`; pins.lock guards the
 * pins; light has one of its own.  What is marked atomic needs none. */
#ifndef SHIM_STORE_INTERNAL_H
#define SHIM_STORE_INTERNAL_H

#include "shim/base/inbox.h"
#include "shim/base/list.h"
#include "shim/index/index.h"
#include "shim/store/db/conn.h"
#include "shim/store/files/place.h"
#include "shim/store/files/seen.h"
#include "shim/store/lease/lease.h"
#include "shim/store/obstacle.h"
#include "shim/store/read/pin.h"
#include "shim/store/store.h"
#include "shim/store/wait_mark.h"
#include "shim/store/write/deferred.h"
#include "shim/store/write/prev_kv_preload.h"

#include <stdatomic.h>

struct writer;

struct counters {
	_Atomic uint64_t commits;
	_Atomic uint64_t commits_failed;
	_Atomic uint64_t puts;
	_Atomic uint64_t deletes;
	_Atomic uint64_t txns;
	_Atomic uint64_t ranges;
	_Atomic uint64_t compacted_rows;
	_Atomic uint64_t leases_granted;
	_Atomic uint64_t leases_revoked;
	_Atomic uint64_t leases_renewed;
	_Atomic uint64_t leases_expired;
	_Atomic uint64_t slow_commits;
	_Atomic uint64_t pending_ops;
	_Atomic uint64_t commit_ns;
	_Atomic uint64_t commit_bucket[STORE_COMMIT_BUCKETS];
};

struct store {
	struct store_config config; /* data_dir points to our copy */
	char *data_dir;
	char *db_path;
	bool is_scratch; /* scratch.h */
	int lock_fd;
	_Atomic int64_t quota_bytes; /* < 0: off; only tests change it */
	struct quota quota;
	struct store_identity identity;
	int64_t restored;
	bool rolls_back;
	int64_t moved;
	struct seen seen;
	struct place place;

	pthread_rwlock_t index_lock;
	struct index *index;
	pthread_mutex_t lease_lock;
	struct lessor *lessor;
	struct pins pins;
	struct value_cache *values;
	struct deferred *light; /* NULL: what readers see is on the disk */

	int64_t opened_ns;
	bool has_found_deferred_loss; /* see deferred_loss.h; only the writer uses it */

	_Atomic int64_t head;	    /* newest published revision */
	_Atomic int64_t lost_until; /* see store_lost_until() */
	_Atomic unsigned alarms;
	_Atomic int64_t file_bytes;
	_Atomic int64_t room_bytes; /* on the disk, for clients' writes: without the reserve */
	_Atomic int64_t in_use_bytes;
	_Atomic int64_t defragment_from_ns; /* of clock_system; 0: none is under way */
	atomic_bool stopped;		    /* a fault: every op gets STOPPED */
	struct obstacle obstacle;
	struct counters counters;
	struct meter events; /* of all batches that somebody holds */

	_Atomic int64_t client_head; /* see client_wait.h */
	_Atomic unsigned wait_causes;
	_Atomic int64_t wait_moved_ns;	/* see client_wait_idle_s() */
	_Atomic int64_t merge_until_ns; /* see store_is_writing_merge() */
	struct wait_mark wait;		/* as published; the writer's */

	struct store_guard guard;
	_Atomic uint64_t guard_published; /* see store_guard_version() */
	uint64_t guard_written;		  /* the writer's, see apply_guard_version() */

	struct inbox inbox;
	struct writer *writer;
	int64_t newest_row; /* of the log, 0: there is none; the writer's */
	uint64_t live_sum;  /* at the head (live_sum.h); the writer's */
};

struct store_reader {
	struct store *store;
	struct conn conn;
	bool is_for_clients; /* see client_wait.h */
	struct prev_kv_preload preload;
	struct reader_pool *pool; /* NULL: none (scratch.h) */
	struct list pool_node;	  /* in the pool while the connection is open */
};

/* A row as the index knows it. */
static inline struct version row_version(const struct row *row)
{
	return (struct version){
		.row = row->rev,
		.create_revision = row->create_revision,
		.version = row->version,
		.lease = row->lease,
		.value_bytes = (uint32_t)row->value.size,
		.tombstone = row->flags & ROW_TOMBSTONE,
		.invisible = row->flags & ROW_INVISIBLE,
		.merged = row->flags & ROW_MERGED,
		.has_meta = row->meta.size > 0,
	};
}

/* The same for a row that is added to the index of a running store. */
static inline struct version store_row_version(const struct store *store, const struct row *row)
{
	struct version version = row_version(row);

	version.is_meta_spent = version.tombstone && version.has_meta &&
				store->config.stamp.is_spent &&
				store->config.stamp.is_spent(row->meta);
	return version;
}

static inline void count_up(_Atomic uint64_t *counter, uint64_t by)
{
	atomic_fetch_add_explicit(counter, by, memory_order_relaxed);
}

/* Checks an asked-for revision as etcd does and pins what it means: asked <= 0 is the head, above
 * the head is FUTURE_REVISION, below the compaction COMPACTED. */
enum err store_hold_read(struct store *store, int64_t asked, struct pin *pin, int64_t *ret_revision,
			 int64_t *ret_head);
void store_release(struct store *store, struct pin *pin);

/* client_wait.c: publishes both heads and the mark.  The writer holds lease_lock. */
void store_publish_head(struct store *store, int64_t head, struct wait_mark mark);
void client_wait_log(const struct store *store);

/* scratch.c: these prepare the connections of a scratch store for suspension. */
enum err scratch_writer_init(struct writer *writer);
void scratch_reader_init(struct store_reader *reader);
void scratch_reader_fini(struct store_reader *reader); /* accepts the reader of any store */

#endif
