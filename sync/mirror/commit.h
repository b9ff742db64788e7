/* SPDX-License-Identifier: Apache-2.0 */
/* commit.h - turns a group of the store, or a part of a group, into an etcd transaction.  Shared by
 * commit.c, overflow.c, content.c and pipeline.c. */
#ifndef SYNC_MIRROR_COMMIT_H
#define SYNC_MIRROR_COMMIT_H

#include "sync/mirror/internal.h"

#define TXN_OPS_MAX 120 /* etcd's default limit is 128 */
#define TAKEN_OVER "another hub has taken over the site"
#define OWN_OPS 2 /* operations in every commit: the head and the watermark */

/* A range of a group's rows and records that must be committed together. */
struct group_part {
	size_t row, row_end;
	/* The last record of the range is a clock step, except in the last part of the group. */
	size_t state, state_end;
	/* The part is not pipelined, but committed in sequence with its own new head. */
	bool is_sequential;
};

/* The net effect of a part on one key. */
struct key_change {
	struct bytes key;
	struct log_row newest; /* the newest row, whose metadata is stored */
	struct log_row shown;  /* the newest row that clients can see */
	bool is_shown;
	/* An earlier row deleted the key, and etcd's watchers must see that delete. */
	bool needs_delete;
	enum layout_part copy; /* the slot that holds the copy of a long value */
};

struct mirror_commit {
	struct mirror *mirror;
	const struct store_group *group;
	struct group_part part;
	struct arena arena;
	struct key_change *changes;
	size_t change_count;
	struct etcd_condition *conditions;
	size_t condition_count;
	struct kv *puts;
	size_t put_count;
	struct bytes *deletes;
	size_t delete_count;
	struct bytes *late; /* deletes that may follow the transaction */
	size_t late_count;
	unsigned watermark; /* the number of the watermark that this commit stores */
	bool is_journal_ahead;
};

/* content.c: collect the changes of the part, allocate the transaction, and fill it. */
enum err content_gather(struct mirror_commit *commit);
enum err content_begin(struct mirror_commit *commit);
enum err content_add(struct mirror_commit *commit);
void content_condition(struct mirror_commit *commit, struct bytes key, int64_t mod_revision);
/* These two return the etcd key for a store key in one part of the layout, and for an engine
 * record. */
enum err content_name(struct mirror_commit *commit, enum layout_part part, struct bytes key,
		      struct bytes *ret_name);
enum err content_record_name(struct mirror_commit *commit, struct bytes record,
			     struct bytes *ret_name);
/* Whether the record is a journal entry that may be written before its commit. */
bool content_may_go_ahead(const struct mirror_commit *commit, const struct group_state *state);
/* Updates the mirror's state after etcd has committed the transaction at `revision`. */
enum err content_note(struct mirror_commit *commit, int64_t revision);

/* commit.c: sends the transactions that must precede the part, then one that replaces the head. */
enum err commit_part(struct mirror *mirror, const struct store_group *group,
		     const struct group_part *part);
/* Chooses the next head, with a new nonce. */
void commit_choose_head(struct mirror *mirror, int64_t number);
/* Converts a refusal by etcd into an error for the store.  ERR_AGAIN: send the same request
 * again. */
enum err commit_refused(struct mirror *mirror, enum status status);

/* invariants.c: call before each transaction is sent. */
void commit_check(const struct mirror *mirror, const struct etcd_txn *txn);

/* overflow.c: sends those of the collected changes that do not fit into the commit's
 * transaction. */
enum err overflow_send(struct mirror_commit *commit);
/* Sends one transaction that compares the head but does not replace it. */
enum err overflow_put(struct mirror_commit *commit, const struct kv *puts, size_t count);

/* pipeline.c: splits a group into parts.  The last part takes the remainder of the group. */
enum err pipeline_split(const struct mirror *mirror, const struct store_group *group,
			struct arena *arena, struct group_part **ret_parts, size_t *ret_count);
enum err pipeline_run(struct mirror *mirror, const struct store_group *group,
		      const struct group_part *parts, size_t count);

#endif
