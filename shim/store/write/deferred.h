/* SPDX-License-Identifier: Apache-2.0 */
/* deferred.h - the writes that clients can see, but that are not durable yet (`light-writes`).
 *
 * Most writes of an idle cluster are heartbeats, and each costs a commit with several pages and a
 * sync.  With `light-writes`, a group is deferred if it contains only puts that the rule accepts
 * (deferred_rule.h): SQLite rolls it back, its rows stay in this buffer, and clients see them and
 * get their answers.  The next commit writes these rows before its own.  If there is no other
 * commit, one is made DEFERRED_HOLD_NS after the oldest deferred write.
 *
 * A lease is known to belong to an endpoint heartbeat once that heartbeat is attached to it.  The
 * next heartbeat moves the key to a new lease, and the expiry of the old, empty lease is deferred.
 *
 * A lease grant has only a TTL and an ID, so the grant of a kube-apiserver cannot be told from that
 * of another client.  Grants are therefore deferred only with `light-leases`, and only for short
 * leases.  A durable key commits the buffer, and so does the first renewal of such a lease.  A
 * crash thus loses only leases that no client has renewed or used for an ordinary key.
 *
 *     revisions   1 ........ settled ........ head ............ reserved
 *                     durable          deferred       not yet allocated
 *
 * A crash therefore loses the newest revisions, which contain only heartbeats.  Clients may have
 * seen those revisions, so SETTING_LIGHT durably records the reserved limit before any of them is
 * allocated.  If startup finds that setting, the store continues above the limit with all earlier
 * revisions compacted, which makes clients relist.  A clean shutdown sets it to 0.
 *
 * In a pair, the leader decides which groups are deferred, and both members buffer them.  Startup
 * does not move the head there, because the peer may still have the rows (store_lost_until()).
 *
 * Ownership: rows are copied, and event batches are referenced.
 * Threads: only the writer changes the buffer.  The lock is a leaf, and protects concurrent
 * readers.
 * Limits: DEFERRED_ROWS_MAX rows and DEFERRED_BYTES_MAX, because every group inserts all buffered
 * rows into SQLite, even if it is then deferred and rolled back. */
#ifndef SHIM_STORE_WRITE_DEFERRED_H
#define SHIM_STORE_WRITE_DEFERRED_H

#include "shim/base/clock.h"
#include "shim/store/db/conn.h"
#include "shim/store/event.h"
#include "shim/store/group.h"

#include <pthread.h>
#include <stdatomic.h>

#define DEFERRED_HOLD_NS (30 * NS_PER_SECOND)
#define DEFERRED_AGAIN_NS NS_PER_SECOND /* the delay before a failed commit is retried */
#define DEFERRED_ROWS_MAX 256
#define DEFERRED_LEASES_MAX 64
/* The TTL of the endpoint heartbeats.  A kube-apiserver reuses a lease for 5% of its TTL, in whole
 * seconds, so it never reuses a lease this short, and does not miss one that a crash has lost. */
#define DEFERRED_GRANT_SECONDS_MAX 15
/* A kube-apiserver has up to four heartbeat leases.  The expiry of a forgotten one is committed. */
#define DEFERRED_HEARTBEAT_LEASES_MAX 16
#define DEFERRED_BYTES_MAX ((size_t)512 * 1024)
#define DEFERRED_RESERVE 1000000 /* revisions; renewed when half are used */

struct deferred {
	pthread_rwlock_t lock; /* guards rows, events and leases */
	size_t count;
	/* ascending; each row is one allocation, which starts at its key. */
	struct row rows[DEFERRED_ROWS_MAX];
	size_t event_count;
	struct event_batch *events[DEFERRED_ROWS_MAX]; /* one for each revision, ascending */
	size_t lease_count;
	struct group_lease leases[DEFERRED_LEASES_MAX]; /* grants and expiries, in order */
	bool are_leases_stored; /* they are committed here, but perhaps not yet at the peer */

	_Atomic int64_t settled;  /* the newest durable revision */
	_Atomic int64_t required; /* see store_required() */

	/* Only the writer uses the following fields. */
	size_t bytes;
	/* The staged group follows the last entries of `rows` and `leases`. */
	size_t staged_count, staged_bytes, staged_lease_count;
	int64_t reserved;  /* the highest revision that may be deferred */
	int64_t reserving; /* `reserved` after the commit in progress */
	int64_t due_ns;	   /* when the rows must be committed; unused if there are none */
	bool is_ending;	   /* the next commit is the last, and clears the reservation */

	/* The leases of the newest endpoint heartbeats, as a ring; 0 marks an unused slot. */
	int64_t heartbeat_leases[DEFERRED_HEARTBEAT_LEASES_MAX];
	size_t heartbeat_lease_next;
};

/* `reserved` is the stored value of SETTING_LIGHT. */
enum err deferred_new(int64_t head, int64_t reserved, struct deferred **ret_deferred);
void deferred_free(struct deferred *deferred);

/* --- any thread ------------------------------------------------------------------------------- */

/* Lets a connection read deferred rows.  A row leaves the buffer only after it is committed. */
struct uncommitted_rows deferred_rows(struct deferred *deferred);
/* Returns up to `max` event batches of the revisions [from, to], each with a reference for the
 * caller.  A result of 0 means that those revisions are in the database. */
size_t deferred_events(struct deferred *deferred, int64_t from, int64_t to,
		       struct event_batch **batches, size_t max);
/* Copies the grants and expiries that are not committed yet, and returns their number. */
size_t deferred_leases(struct deferred *deferred,
		       struct group_lease ret_leases[DEFERRED_LEASES_MAX]);
/* Whether a grant of this lease is not durable yet.  Accepts NULL. */
bool deferred_has_grant(struct deferred *deferred, int64_t id);

/* --- the writer ------------------------------------------------------------------------------- */

struct batch;
struct change;

/* The rows and lease changes of a batch. */
struct deferred_group {
	const struct change *changes;
	size_t change_count;
	const struct group_lease *leases;
	size_t lease_count;
};

bool deferred_is_empty(const struct deferred *deferred);
/* Copies the group, or returns false if it does not fit.  Readers do not see a staged group, so the
 * peer can be told that it is deferred while it can still be withdrawn. */
bool deferred_stage(struct deferred *deferred, const struct deferred_group *group);
/* Adds the staged group to the buffer, with one event batch for each of its revisions. */
void deferred_add_staged(struct deferred *deferred, struct event_batch *const *events,
			 size_t event_count, int64_t now_ns);
/* Frees the staged group, if there is one.  Accepts NULL. */
void deferred_drop_staged(struct deferred *deferred);

/* Returns when the buffer must be committed, or INT64_MAX if it is empty. */
int64_t deferred_due_ns(const struct deferred *deferred);

/* Delays the next timed commit after a commit has failed.  Accepts NULL. */
void deferred_postpone(struct deferred *deferred, int64_t now_ns);

/* Inserts the buffered rows and lease changes into the transaction of a new batch. */
enum err deferred_insert(struct deferred *deferred, struct conn *conn);
/* Call for every batch.  Returns true if `may_defer` is set and the batch needs no commit, because
 * it is empty or has only heartbeats.  The batch is then staged. */
bool deferred_takes(struct deferred *deferred, struct batch *batch, bool may_defer);
/* Call before every COMMIT.  Reserves the revisions that later deferred writes will use, or ends
 * the reservation if no write may be deferred. */
enum err deferred_reserve(struct deferred *deferred, struct batch *batch, bool may_defer);
/* Call after a successful COMMIT. */
void deferred_note_commit(struct deferred *deferred);
/* Call when that commit is published.  All revisions up to `head` are then durable. */
void deferred_settle(struct deferred *deferred, int64_t head);

#endif
