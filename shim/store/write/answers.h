/* SPDX-License-Identifier: Apache-2.0 */
/* answers.h - returns finished ops to the threads that submitted them.
 *
 * Ownership: an op belongs to its submitter again as soon as it is answered.
 * Threads: the writer. */
#ifndef SHIM_STORE_WRITE_ANSWERS_H
#define SHIM_STORE_WRITE_ANSWERS_H

#include "shim/store/internal.h"

struct op_answers {
	struct store *store;
	struct inbox_node *physical; /* compactions that are answered after their sweep */
	bool is_unreported;	     /* an op was answered since the last answers_report() */
};

/* Answers the op with the outcome that it already has. */
void answers_one(struct op_answers *answers, struct op *op);
/* Answers a list of ops with the error e, or each with its own outcome if e is OK.  A successful
 * physical compaction is kept for answers_physical(). */
void answers_all(struct op_answers *answers, struct inbox_node *ops, enum err e);
void answers_physical(struct op_answers *answers, enum err e);
/* Calls the listener's on_answered() if any op was answered. */
void answers_report(struct op_answers *answers);

#endif
