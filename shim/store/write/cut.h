/* SPDX-License-Identifier: Apache-2.0 */
/* cut.h - which of the ops that wait are written together, with one sync.
 *
 * They are cut off one by one, as they run: a walk over all of them first would wait at each for
 * memory that another core has written.
 *
 * Ownership: lists of ops change hands.  Threads: the writer's.
 * Limits: WRITER_BATCH_OPS_MAX and WRITER_BATCH_BYTES_MAX; a defragmentation goes alone,
 * and so does a group of another store. */
#ifndef SHIM_STORE_WRITE_CUT_H
#define SHIM_STORE_WRITE_CUT_H

#include "shim/base/inbox.h"

struct op;

/* A group in the making; zeroed memory is an empty one. */
struct cut {
	struct inbox_chain ops;
	size_t bytes;
	size_t share; /* ops that it should have (batch_size.h); 0: those that wait */
	bool is_full; /* whoever runs the ops may say so, too */
};

/* Moves the first that waits to the group; NULL: there is none, or it is for the next group. */
struct op *cut_next(struct cut *cut, struct inbox_node **waiting);
/* Whether ops that have come since it began should be taken, too. */
bool cut_wants_more(const struct cut *cut);
/* Cuts a whole group off what waits; NULL: nothing does. */
struct inbox_node *cut_take(struct inbox_node **waiting);

#endif
