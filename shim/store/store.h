/* SPDX-License-Identifier: Apache-2.0 */
/* store.h - the face of the store: one append-only log in SQLite, one ordered index in memory, one
 * writer, one revision sequence.
 *
 * Ownership: store_open() .. store_close(); readers, cursors and ops belong to who made them and
 * must be gone before store_close().
 * Threads: every function may be called from any thread unless its comment says otherwise; a reader
 * and its cursors belong to one thread at a time.  The writer thread is the store's own.
 * Errors: answers are etcd's (COMPACTED, FUTURE_REVISION, LEASE_NOT_FOUND, NO_SPACE ...); a full
 * disk is one of them; any other failure of a commit stops the store: only a restart knows what is
 * on disk, and every later op gets STOPPED.
 * Guarantees: an op is answered after its COMMIT was synced (but see deferred.h) and its revision
 * published; readers see a revision whole or not at all; revisions are never given out twice, not
 * after a crash or a restore; the head never goes below the compaction revision. */
#ifndef SHIM_STORE_STORE_H
#define SHIM_STORE_STORE_H

#include "api/op.h"
#include "shim/base/clock.h"
#include "shim/store/deferred_rule.h"
#include "shim/store/event.h"
#include "shim/store/group.h"
#include "shim/store/listener.h"
#include "shim/store/quota.h"

#define STORE_DB_NAME "kedge.db" /* inside the data folder */
#define STORE_LOCK_NAME "kedge.lock"

struct store;

/* Sync's eager stamping, on the writer.  in_scope() says by which rule a key is stamped, NULL: not
 * at all.  stamp() is called while a local write to such a key is applied, with the rule, and it
 * says what the new row's meta is, whose memory is the hook's until its next call.  It may read
 * rows, and read and write state records, through `apply` (sync.h); it writes no rows.  Its error
 * fails the op and undoes all of it, state records too.
 * note() hears of each key that a function of sync is about to write as a client would
 * (apply_note()), and may do the same; NULL: nobody asks.
 * is_spent() says whether a compaction may remove a deleted key whose newest row has this meta.  It
 * is also called during store_open().  NULL: every such row stays. */
struct stamp_row;

struct store_stamp {
	const void *(*in_scope)(void *context, struct bytes key);
	enum err (*stamp)(void *context, struct apply *apply, const struct stamp_row *row,
			  struct bytes *ret_meta);
	enum err (*note)(void *context, struct apply *apply, struct bytes key);
	void *context;
	bool (*is_spent)(struct bytes meta);
};

struct store_config {
	const char *data_dir;	 /* made when missing, mode 0700 */
	int64_t quota_bytes;	 /* 0: the default, < 0: off */
	uint64_t memory_bytes;	 /* of the machine or container, limits the caches; 0: unknown */
	bool no_fsync;		 /* --unsafe-no-fsync: for tests only */
	int64_t commit_delay_ns; /* the first write of a group waits so long for company */
	const char *refuses_new; /* a store that is not there is not made, and that is why */
	bool recovers_rows;	 /* a hub can supply lost rows, so a suspected loss costs little */
	const struct clock *clock;
	struct quota_policy quota;
	struct store_listener listener;
	struct store_stamp stamp; /* zeroed where sync is off */
	struct store_consent consent;
	deferred_judge_fn *light; /* NULL: every write is durable first */
	bool defers_grants;	  /* with `light`: the grants of short leases are deferred too */
	/* Called on the writer before each put of a client, unless it is NULL.  It may read rows
	 * and write state records through `apply`.  Its error fails the whole op. */
	enum err (*check_put)(void *context, struct apply *apply, struct bytes key,
			      struct bytes value);
	/* The same for each existing key that a client deletes, before any is deleted. */
	enum err (*check_delete)(void *context, struct apply *apply, struct bytes key,
				 bool is_of_range);
	void *check_context;
};

#define STORE_PROBLEM_BYTES 512

/* On failure the problem says in words what is wrong and what mends it (foreign or newer database,
 * unreadable folder, another server on the same data, failed checksum). */
enum err store_open(const struct store_config *config, struct store **ret_store,
		    char problem[STORE_PROBLEM_BYTES]);
enum err store_start(struct store *store); /* starts the writer */
void store_stop(struct store *store);	   /* finishes what is queued, then joins the writer */
/* The same without joining: an op that waits for others' consent is answered STOPPED. */
void store_hurry(struct store *store);
/* Where the writer was not started: does what is to be done now (ops that wait, leases that are
 * due, the sweep) on the caller's thread and returns when nothing is left but what the clock will
 * bring.  For programs that decide the order of everything, like a simulation.  STOPPED after a
 * fault; what waited has been answered. */
enum err store_turn(struct store *store);
void store_close(struct store *store);

/* --- writes ----------------------------------------------------------------------------------- */

/* Gives the op to the writer; on an error it stays the caller's and on_done is not called. */
enum err store_submit(struct store *store, struct op *op);
/* A chain of ops, by their nodes, with one wake-up; all or none, as above. */
enum err store_submit_chain(struct store *store, struct inbox_chain *ops);
/* Submits the op and waits for its result.  Not on the writer's thread, nor on a loop. */
enum err store_run(struct store *store, struct op *op);

/* Who may write what.  One state record says it (sync.h), and somebody above the store understands
 * it: he is asked on the writer before each op that has an asker.  An error is the op's answer. */
struct store_guard {
	const char *record, *beside; /* its name; one whose changes count as its own, or NULL */
	enum err (*may)(void *context, struct apply *apply, const struct op *op);
	void *context;
};

/* Before the first op that has an asker; without one everybody may do everything.  It outlives the
 * writer. */
void store_set_guard(struct store *store, const struct store_guard *guard);
/* Another one after each change of the guard's record, before who changed it is told; never 0. */
uint64_t store_guard_version(const struct store *store);

/* --- reads ------------------------------------------------------------------------------------ */

int64_t store_head(const struct store *store); /* newest published revision, >= 1 */
/* The newest one that is durable, and so the last that other sites may hear of: sync goes by it. */
int64_t store_settled(const struct store *store);
/* Waits until all that was published is durable.  Not on the writer's thread, nor on a loop. */
enum err store_settle(struct store *store);
/* The newest revision that was given out before a restore moved the head forward; 0: never was. */
int64_t store_restored(const struct store *store);
/* ... in order to undo what came after it, also at the sites that it syncs with. */
bool store_rolls_back(const struct store *store);
/* The revision to which a start moved the head, the last time that the database was older than what
 * clients had seen; 0: never was. */
int64_t store_moved(const struct store *store);
int64_t store_compacted(const struct store *store); /* -1 when never compacted */

/* A read connection with its statements; about 100 KiB. */
enum err store_reader_new(struct store *store, struct store_reader **ret_reader);
void store_reader_free(struct store_reader *reader);

/* A whole small answer in the arena: values are copied. */
enum err store_range(struct store_reader *reader, const struct range_op *op, struct arena *arena,
		     struct range_result *ret_result);

/* A big answer in slices.  Opening decides everything (which keys, count, more, header revision)
 * and pins the rows; kvs come with value sizes known, so that a message can be sized before any
 * value is read.  keys_only: value sizes are 0.  A pin outlives no cursor; cursors that a slow
 * client holds too long are ended by their owner. */
struct range_cursor;

enum err store_range_open(struct store_reader *reader, const struct range_op *op,
			  struct range_cursor **ret_cursor);
/* Opening in steps, for a thread that others wait for: begin decides the revision, find gives
 * ERR_AGAIN until the cursor is as one that was opened.  Before that it may only be weighed and
 * closed, and what the op points to must stay.  Sorting, and counting what lies beyond a limit, are
 * one step. */
enum err store_range_begin(struct store_reader *reader, const struct range_op *op,
			   struct range_cursor **ret_cursor);
enum err store_range_find(struct range_cursor *cursor);
void store_range_close(struct range_cursor *cursor);
/* Memory that the cursor holds. */
size_t store_range_bytes(const struct range_cursor *cursor);
/* revision, count, more, kv_count; kvs is NULL. */
const struct range_result *store_range_head(const struct range_cursor *cursor);
/* Meta data of the index-th kv: value.size is right, value.data NULL. */
const struct kv *store_range_peek(const struct range_cursor *cursor, size_t index);
/* The index-th value; valid until another value is asked for, or the cursor is closed. */
enum err store_range_value(struct range_cursor *cursor, size_t index, struct bytes *ret_value);

/* History for a watcher: whole revisions in ascending order, from `from` on, of keys in (key, end),
 * as batches that hold only what matches.  Stops after rows_max rows looked at or bytes_max bytes
 * gathered (but always finishes a revision) or at revision `to`; ret_next is the first revision not
 * looked at.  COMPACTED when from < compacted revision.  Batches are the caller's (unref). */
struct history_op {
	struct bytes key;
	struct bytes end;
	int64_t from;
	int64_t to; /* inclusive; <= head */
	size_t rows_max;
	size_t bytes_max;
};

enum err store_history(struct store_reader *reader, const struct history_op *op,
		       struct event_batch **batches, size_t batches_max, size_t *ret_count,
		       int64_t *ret_next);

/* --- leases: durable grants, renewal in memory ------------------------------------------------ */

/* Clients can come from now on: every lease has its whole time, and ends after it.  Before, none
 * ends: how long a start took is not taken from those who could not renew. */
void store_lead(struct store *store);
/* Remaining time back to the full granted TTL; LEASE_NOT_FOUND for an unknown one.  AGAIN: its time
 * is over and its keys are still there, or its grant is still deferred.  Call again after
 * OP_LEASE_EXPIRE, which removes those keys or commits that grant. */
enum err store_lease_renew(struct store *store, int64_t id, int64_t *ret_ttl_seconds);

struct lease_info {
	int64_t id;
	int64_t granted_seconds;
	int64_t remaining_seconds; /* truncated; -1 unknown lease, 0 also: about to be revoked */
	struct bytes *keys;
	size_t key_count;
};

/* with_keys: keys are copied into the arena, in no fixed order. */
enum err store_lease_info(struct store *store, int64_t id, bool with_keys, struct arena *arena,
			  struct lease_info *ret_info);
/* Ids of all leases, soonest expiry first. */
enum err store_lease_list(struct store *store, struct arena *arena, int64_t **ret_ids,
			  size_t *ret_count);

/* --- maintenance ------------------------------------------------------------------------------ */

struct store_hash {
	uint32_t hash;
	int64_t hash_revision;
	int64_t compact_revision; /* -1 when never compacted */
};

/* etcd's HashKV: same history, same hash.  Reads every row: call it off the loop. */
enum err store_hash_kv(struct store_reader *reader, int64_t revision, struct store_hash *ret_hash);
/* A hash over the whole database contents.  Reads every row. */
enum err store_hash(struct store_reader *reader, uint32_t *ret_hash);

/* Reads the newest row and the settings through a new connection, so that no cache of kedge's can
 * answer.  It may block on the disk. */
enum err store_probe(struct store *store);

/* Says in a sentence which data store_open() found missing.  NULL: it found none missing. */
const char *store_loss(const struct store *store);

struct store_identity {
	uint64_t cluster_id;
	uint64_t member_id;
	uint64_t term; /* grows by one at each start */
};

#define STORE_COMMIT_BUCKETS 14 /* etcd's; what took longer is only in commits and the sum */

struct store_stats {
	int64_t file_bytes;   /* the database's pages; its WAL (at most some 16 MiB) not counted */
	int64_t in_use_bytes; /* <= file_bytes: without free pages */
	int64_t quota_bytes;  /* as reported by Status */
	int64_t used_bytes;   /* what counts against the quota: one of the two sizes (quota.h) */
	int64_t key_count;    /* live keys */
	int64_t lease_count;
	uint64_t value_cache_bytes;
	uint64_t value_cache_hits;
	uint64_t value_cache_misses;
	uint64_t commits;
	uint64_t commits_failed; /* refused, see obstacle.h; any other failure ends the store */
	uint64_t puts;
	uint64_t deletes;
	uint64_t txns;
	uint64_t ranges;
	uint64_t compacted_rows;
	uint64_t leases_granted;
	uint64_t leases_revoked;
	uint64_t leases_renewed;
	uint64_t leases_expired;
	uint64_t slow_commits; /* over 100 ms */
	uint64_t pending_ops;
	/* [i]: commits that took at most 0.001 * 2^i s and more than [i - 1]'s: not summed up. */
	uint64_t commit_seconds_bucket[STORE_COMMIT_BUCKETS];
	double commit_seconds_sum;
	int64_t defragment_ns; /* how long the defragmentation under way has taken; 0: none is */
};

struct store_identity store_identity(const struct store *store);
void store_stats(const struct store *store, struct store_stats *ret_stats);
/* Bit 1 << ALARM_NOSPACE etc. for each raised alarm. */
unsigned store_alarms(const struct store *store);
/* The same without the alarm of a full disk, which is kept in memory and clears itself. */
unsigned store_stored_alarms(const struct store *store);

/* --- offline, on files ------------------------------------------------------------------------ */

struct snapshot_status {
	uint32_t hash;
	int64_t revision;
	int64_t total_keys;
	int64_t total_bytes;
};

enum err store_snapshot_status(const char *path, struct snapshot_status *ret_status,
			       char problem[STORE_PROBLEM_BYTES]);
/* A snapshot of a data directory, whose server may be running, without asking that server. */
enum err store_snapshot_save(const char *data_dir, const char *path,
			     char problem[STORE_PROBLEM_BYTES]);
struct restore_how {
	int64_t bump_revision; /* 0: a billion, so that no informer mistakes the old data for new */
	int64_t above_revision; /* The bump starts here if the snapshot has a lower revision. */
	bool rolls_back;	/* see store_rolls_back() */
	bool keeps_history; /* ... and revision: for a store whose clients are to notice nothing */
	struct restore_amendment *amendment; /* see shim/snapshot/amend.h; may be NULL */
};

/* Makes a new data directory from a snapshot, kedge's or etcd's: new identity, revision moved
 * forward, and the old history marked compacted, so that watchers relist.  data_dir must not hold a
 * database. When it went well, `problem` may have a remark for who restored. */
enum err store_snapshot_restore(const char *path, const char *data_dir,
				const struct restore_how *how, char problem[STORE_PROBLEM_BYTES]);

#endif
