/* SPDX-License-Identifier: Apache-2.0 */
/* fork.h - what a box writes while the other one may write, too: so that both can be brought
 * together, the store notes of each key what it was before it was first written.
 *
 *     pair/fork/KEY    the value of before, or that there was none
 *
 * Such a record comes with the write, in one transaction, and lies in the same history; for a write
 * that was under way when the boxes parted it comes next (fork_note_late()).  What is
 * told to the other box is the difference between it and the key as it is now (telling.h); then the
 * key counts as common again.  Sync's meta is part of both, for a person may decide a conflict for
 * the value that is there.
 *
 * Writes go through here on their way to sync's hook (store_stamp).  While nothing is noted that
 * costs a look at a number; else each write reads the old value and a record.
 * Left out: what sync merges, for its peers tell the other box, too; users and roles of etcd.
 *
 * Threads: the hook is the writer's, fork_note_since() any's, fork_read() its reader's. */
#ifndef SHIM_PAIR_FORK_H
#define SHIM_PAIR_FORK_H

#include "api/proto/pair_stream.pb-c.h"
#include "shim/base/buffer.h"
#include "shim/store/sync.h"

#include <stdatomic.h>

struct fork_log {
	struct store_stamp inner;
	_Atomic int64_t since; /* names the time apart; 0: nothing is noted */
};

/* Of a key, before this box wrote it apart. */
struct fork_before {
	bool was;
	struct bytes value;
	struct bytes meta; /* what sync knew of it */
	int64_t revision;  /* that made it so; 0: not known */
	int64_t lease;
};

struct store_stamp fork_hook(struct fork_log *log, const struct store_stamp *inner);
void fork_note_since(struct fork_log *log, int64_t since);
/* On the writer: the same of what was written before that began, after the revision `common`. */
enum err fork_note_late(const struct fork_log *log, struct apply *apply, struct store *store,
			int64_t common);

/* On the writer: the key when this box went on by itself; the value may be in the arena. */
enum err fork_before(const struct fork_log *log, struct apply *apply, struct bytes key,
		     struct arena *arena, struct fork_before *ret_before);

struct fork_changes {
	Kedge__Stream__PairChange **list; /* in the arena */
	size_t count;
	size_t bytes;
	bool is_all;
};

/* What was written since then and is not settled, about bytes_max of it. */
enum err fork_read(struct store_reader *reader, int64_t since, size_t bytes_max,
		   struct arena *arena, struct fork_changes *ret_changes);
/* Whether the key, which is attached to the lease now, was also attached to it in the last state
 * that both members share. */
enum err fork_shares_lease(struct store_reader *reader, int64_t since, struct bytes key,
			   int64_t lease, bool *ret_shares);
/* On the writer: the other box has these.  What was written since stays different. */
enum err fork_settle(struct apply *apply, int64_t since, const Kedge__Stream__PairApart *told);

/* Takes some of the records away; *ret_left: there may be more.  No time apart may be on. */
enum err fork_clean(struct apply *apply, bool *ret_left);

#endif
