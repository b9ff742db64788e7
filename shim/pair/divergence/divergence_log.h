/* SPDX-License-Identifier: Apache-2.0 */
/* divergence_log.h - records the base state of each key that a member writes while its peer may
 * also accept writes.  These records are the common base of the merge after a split brain.
 *
 *     pair/fork/KEY    the value before the first write, or that the key did not exist
 *
 * A record is stored in the same transaction as the write, and replicates with it.  For a write
 * that was in progress at the split, the record is added afterwards
 * (divergence_log_record_in_flight()).  The peer receives the base and the current state of the key
 * (divergence_send.h), after which the key counts as common again.  Both states include sync's
 * metadata, because an operator may resolve a conflict in favor of the current value.
 *
 * Writes pass through this module on their way to sync's hook (store_stamp).  While the log is off,
 * that costs one atomic load.  While it is on, each write reads the old value and a record.  The
 * log omits etcd's users and roles, and changes from sync, whose peers also deliver them to the
 * other member.  The merge waits for that (divergence_apply.c).
 *
 * Threads: the hook runs on the writer, divergence_log_read() on its reader's thread, and
 * divergence_log_set_split() on any. */
#ifndef SHIM_PAIR_DIVERGENCE_DIVERGENCE_LOG_H
#define SHIM_PAIR_DIVERGENCE_DIVERGENCE_LOG_H

#include "api/proto/pair_stream.pb-c.h"
#include "shim/base/buffer.h"
#include "shim/store/sync.h"

#include <stdatomic.h>

struct divergence_log {
	struct store_stamp inner;
	_Atomic int64_t since; /* identifies the split; 0: the log is off */
};

/* The state of a key before this member wrote it during the split. */
struct divergence_log_base {
	bool was;
	struct bytes value;
	struct bytes meta; /* sync's metadata */
	int64_t revision;  /* of the write that produced this state; 0: unknown */
	int64_t lease;
};

struct store_stamp divergence_log_hook(struct divergence_log *log, const struct store_stamp *inner);
void divergence_log_set_split(struct divergence_log *log, int64_t since);
/* On the writer: records the writes after the revision `common`, which preceded the log. */
enum err divergence_log_record_in_flight(const struct divergence_log *log, struct apply *apply,
					 struct store *store, int64_t common);

/* On the writer: finds the state of the key at the split.  The value may be in the arena. */
enum err divergence_log_base(const struct divergence_log *log, struct apply *apply,
			     struct bytes key, struct arena *arena,
			     struct divergence_log_base *ret_before);

struct divergence_log_changes {
	Kedge__Stream__PairChange **list; /* in the arena */
	size_t count;
	size_t bytes;
	bool is_all; /* the end of the log was reached */
};

#define DIVERGENCE_NAME_BYTES 1056 /* more than the name of any record of a key */

struct divergence_cursor {
	int64_t since; /* identifies the split */
	/* The revisions (after, last] are only listed (kept_writes.h).  Zeroed: none are. */
	struct kept_range {
		int64_t after, last;
	} kept;
	uint8_t name[DIVERGENCE_NAME_BYTES];
	size_t size; /* 0: at the start of the log */
};

/* Reads about bytes_max of the changes that are not settled yet, and moves the cursor past them.
 * At the end of the log, the cursor returns to the start. */
enum err divergence_log_read(struct store_reader *reader, struct divergence_cursor *cursor,
			     size_t bytes_max, struct arena *arena,
			     struct divergence_log_changes *ret_changes);
/* Whether the key, which is attached to the lease now, was also attached to it in the last state
 * that both members share. */
enum err divergence_log_shares_lease(struct store_reader *reader, int64_t since, struct bytes key,
				     int64_t lease, bool *ret_shares);
/* On the writer: the peer has stored this batch.  Keys that were written again stay in the log. */
enum err divergence_log_settle(struct apply *apply, int64_t since,
			       const Kedge__Stream__PairMergeBatch *sent);

/* Deletes some of the records.  *ret_left: there may be more.  The log must be off. */
enum err divergence_log_clean(struct apply *apply, bool *ret_left);

#endif
