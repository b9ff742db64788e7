/* SPDX-License-Identifier: Apache-2.0 */
/* commit.h - what commit.c, ahead.c, content.c and flight.c share: a group of the store, or a part
 * of it, as a transaction of the etcd. */
#ifndef SYNC_MIRROR_COMMIT_H
#define SYNC_MIRROR_COMMIT_H

#include "sync/mirror/internal.h"

#define TXN_OPS_MAX 120 /* 128 in an etcd as it is shipped */
#define TAKEN_OVER "another hub has taken over the site"
#define OWN_OPS 2 /* of each commit: the head, the watermark */

/* Rows and records of a group that go together. */
struct part {
	size_t row, row_end;
	size_t state, state_end; /* the last is a step of the clock, but in the group's last part */
	bool is_alone;		 /* it has its turn in the chain */
};

/* What becomes of one key. */
struct change {
	struct bytes key;
	struct log_row newest; /* its meta counts */
	struct log_row shown;  /* the newest that clients see */
	bool is_shown;
	bool goes_first;      /* and one before it deleted the key */
	enum place_part copy; /* of its value, where that is long */
};

struct commit {
	struct mirror *mirror;
	const struct store_group *group;
	struct part part;
	struct arena arena;
	struct change *changes;
	size_t change_count;
	struct etcd_condition *conditions;
	size_t condition_count;
	struct kv *puts;
	size_t put_count;
	struct bytes *deletes;
	size_t delete_count;
	struct bytes *late; /* deletes that may come after it */
	size_t late_count;
	unsigned watermark; /* which one goes along */
	bool is_journal_ahead;
};

/* content.c: what the part changes; then room for the transaction; then what it says. */
enum err content_gather(struct commit *commit);
enum err content_begin(struct commit *commit);
enum err content_add(struct commit *commit);
void content_condition(struct commit *commit, struct bytes key, int64_t mod_revision);
/* In the etcd: of what a part of the place says of a key; of a record of the engine. */
enum err content_name(struct commit *commit, enum place_part part, struct bytes key,
		      struct bytes *ret_name);
enum err content_record_name(struct commit *commit, struct bytes record, struct bytes *ret_name);
/* Whether the record is a journal entry that may be written before its commit. */
bool content_may_go_ahead(const struct commit *commit, const struct group_state *state);
/* The etcd has it as of the revision. */
enum err content_note(struct commit *commit, int64_t revision);

/* commit.c: one transaction that replaces the head, after what must come before it. */
enum err commit_part(struct mirror *mirror, const struct store_group *group,
		     const struct part *part);
/* The head that is to come next. */
void commit_draw(struct mirror *mirror, int64_t number);
/* What a refusal means for the store; ERR_AGAIN: the same is to be sent again. */
enum err commit_refused(struct mirror *mirror, enum status status);

/* ahead.c: of what was gathered, that which does not fit into its transaction. */
enum err ahead_send(struct commit *commit);
/* One transaction that compares the head and does not replace it. */
enum err ahead_put(struct commit *commit, const struct kv *puts, size_t count);

/* flight.c: the parts of a group; the last is the rest of it. */
enum err flight_cut(const struct mirror *mirror, const struct store_group *group,
		    struct arena *arena, struct part **ret_parts, size_t *ret_count);
enum err flight_run(struct mirror *mirror, const struct store_group *group,
		    const struct part *parts, size_t count);

#endif
