/* SPDX-License-Identifier: Apache-2.0 */
/* group.h - what one group commit changes, for others who keep the same history.
 *
 * Ownership: the store's own groups live until after_commit() has answered; one that is given to
 * OP_REPLAY, until that op is done.
 * Threads: it does not change; any thread may read it.
 * Left out is what each store decides for itself: identity, term, how far rows were swept. */
#ifndef SHIM_STORE_GROUP_H
#define SHIM_STORE_GROUP_H

#include "shim/base/bytes.h"
#include "shim/base/err.h"

#define NEVER_COMPACTED (-1) /* etcd's compact revision before the first compaction */

struct log_row {
	int64_t revision;
	int64_t sub; /* place in its revision; gaps where the sweep took others */
	struct bytes key;
	struct bytes value; /* none in a deletion and in an invisible row */
	struct bytes meta;
	int64_t create_revision;
	int64_t version;
	int64_t lease;
	bool tombstone;
	bool invisible;
	bool merged; /* written by apply_put() or apply_delete() */
};

struct group_lease {
	int64_t id;
	int64_t ttl_seconds; /* as granted; 0: it ended */
};

/* One of sync's records. */
struct group_state {
	struct bytes name;
	struct bytes value;
	bool is_deleted;
};

struct store_group {
	int64_t before; /* the head without it */
	int64_t head;	/* ... and with it */

	/* In the order of their writing; a gap in the revisions is a jump (OP_JUMP).  A group may
	 * be one delete of a million keys, so rows are made when they are asked for. */
	size_t row_count;
	void (*row)(const struct store_group *group, size_t index, struct log_row *ret_row);
	const void *rows; /* row()'s own */
	size_t told;	  /* of the rows, that on_rows() has had */

	/* For OP_REPLAY, of a group whose ops still run elsewhere; NULL: it is whole.  Waits, for
	 * 100 ms at most, and adds what has come: rows, or all the rest, and then it is NULL.  All
	 * else than rows comes with the rest.  An error ends the op. */
	enum err (*go_on)(const struct store_group *group);

	const struct group_lease *leases; /* in order; all of them come before the rows */
	size_t lease_count;
	const struct group_state *states; /* in order */
	size_t state_count;
	int64_t compacted;			/* NEVER_COMPACTED: not by this group */
	unsigned alarms_raised, alarms_cleared; /* bits, as in store_alarms() */
	bool is_asked; /* an op's answer tells how the store is, as that of a failed compare does */
	bool is_deferred; /* it may stay in memory until a later commit (deferred.h) */
};

/* Who else must agree to each group, also to one that changes nothing and answers a failed compare.
 * Zeroed: nobody.  Called on the writer's thread.
 * ERR_AGAIN: no answer yet.  Reads go on, nothing else is written, and the question comes again: at
 * once where the store has a thread of its own, so that a call should wait there, for 100 ms at
 * most; else with the next store_turn().  When the store is to stop it is not asked again, and what
 * became of the group shows after the next start, as after a crash.  Deferred groups to which
 * before_commit() has agreed are committed first. */
struct store_consent {
	/* All ops have run, nothing is on the disk.  ERR_OK: commit.  ERR_STOPPED: nobody knows who
	 * has the group, and the store stops.  Any other error: it is taken back, and its ops get
	 * that error. */
	enum err (*before_commit)(void *context, const struct store_group *group);
	/* committed is ERR_OK: the group is on the disk, and shown to nobody.  ERR_OK publishes and
	 * answers it; any other error stops the store.  Else committed says why it is not here, and
	 * the ops get what this returns, which is never ERR_OK.  The first call should not wait:
	 * the store has something to do before the next. */
	enum err (*after_commit)(void *context, enum err committed);
	/* It is shown, and its ops are answered.  more_follows: the next group begins at once.
	 * May be NULL. */
	void (*after_publish)(void *context, bool more_follows);
	void *context;
	/* Rows from `told` on of a group whose ops still run, at least rows_min, so that others can
	 * begin with them.  All of it may still be taken back, and then nobody is told: the next
	 * call has another group.  May be NULL. */
	void (*on_rows)(void *context, const struct store_group *group);
	size_t rows_min;
	/* Whether the current group may be deferred.  For a deferred group, "on the disk" above
	 * means "in memory".  NULL: no group is deferred. */
	bool (*may_defer)(void *context);
};

#endif
