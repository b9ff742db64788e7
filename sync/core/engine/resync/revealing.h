/* SPDX-License-Identifier: Apache-2.0 */
/* revealing.h - the job of a reveal.  reveal.c merges its keys, and reveal_end.c adopts the peer's
 * vector in the last commit. */
#ifndef SYNC_CORE_ENGINE_RESYNC_REVEALING_H
#define SYNC_CORE_ENGINE_RESYNC_REVEALING_H

#include "sync/core/engine/apply/merge_job.h"
#include "sync/core/engine/resync/asking.h"
#include "sync/core/engine/resync/reveal_order.h"

struct revealing {
	struct merge_job batch; /* the current commit */
	struct stage stage;
	struct reveal_record record;
	struct chain_point chain; /* of the peer's pinned revision */
	struct reveal_order order;
	bool has_order;
	bool is_order_slow; /* It took several slices, so the reveal outlasts its connection. */
	struct suspension source; /* the two servers when the reveal began */
	size_t begin, end;	  /* the keys of the current commit, as indexes into the order */
	int64_t first_revision;	  /* of the first commit that merged a key */
	bool is_late;		  /* More keys have to be fetched first. */
	bool is_committed;	  /* The record is durable, so the reveal must finish. */
	bool is_resumed;	  /* An earlier engine began the reveal. */
	bool folds;		  /* The new vector becomes the base of the clock. */
};

static inline bool revealing_is_last(const struct revealing *reveal)
{
	return reveal->end == reveal->order.count;
}

/* Fills the record from the resync and its connection. */
enum err revealing_describe(struct revealing *reveal, const struct asking *asking);
/* Call it before the rows of the last commit.  It makes clients wait if a recovery needs that. */
enum err revealing_write_wait(struct revealing *reveal, struct space_apply *apply);
/* These three are the job's `prepare`, `run` and `done` for the end of the last commit.  `asking`
 * is NULL if the resync has lost its connection. */
enum err revealing_prepare_end(struct revealing *reveal);
enum err revealing_write_end(struct revealing *reveal, struct space_apply *apply);
enum err revealing_ended(struct revealing *reveal, struct asking *asking);

#endif
