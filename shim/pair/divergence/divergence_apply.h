/* SPDX-License-Identifier: Apache-2.0 */
/* divergence_apply.h - the receiver of the merge after a split brain, which is the member that
 * remains the leader.  divergence_send.h describes the protocol.
 *
 * Threads: the pair's loop.  Internal to shim/pair. */
#ifndef SHIM_PAIR_DIVERGENCE_DIVERGENCE_APPLY_H
#define SHIM_PAIR_DIVERGENCE_DIVERGENCE_APPLY_H

#include "shim/pair/core.h"

/* Only the last batch goes beyond the first step. */
enum divergence_step { MERGE_STAGE, MERGE_JUMP, MERGE_REVEAL };

struct divergence_apply {
	struct pair_core *core;
	uint64_t session;
	Kedge__Stream__PairMergeBatch *batch; /* not answered yet; NULL: none */
	enum divergence_step step;	      /* the next one of `batch` */
	unsigned sync_tries;		      /* how often the reveal was put off for sync */
	bool is_forced;			      /* an operator has ended that wait */
	bool is_writing;		      /* the writer has `op` */
	enum divergence_step written;	      /* by `op` */
	bool has_more;			      /* that step needs another op */
	bool has_records;      /* tells divergence_send.c to clean up after the split */
	int64_t diverged_from; /* a copy of election_diverged_from() for the writer */
	struct op op;
	struct loop_task done;
	unsigned failures; /* writes in a row that the disk has refused */
	struct loop_timer again;
	struct buffer next; /* a batch that arrived during the merge of `batch` */
	uint64_t next_session;
};

/* Handles an encoded batch and answers it.  May take the memory of the message. */
void divergence_apply_receive(struct divergence_apply *receiver, uint64_t session,
			      struct buffer *message);
/* Call it after each decision, and when the member begins to accept writes. */
void divergence_apply_continue(struct divergence_apply *receiver);
/* Lets a merge go ahead that is reported as waiting for sync. */
void divergence_apply_acknowledge(struct divergence_apply *receiver);
void divergence_apply_free(struct divergence_apply *receiver); /* after the loop has ended */
/* Sends a batch or an answer. */
enum err divergence_message_send(struct pair_core *core, uint64_t session,
				 const Kedge__Stream__PairMergeBatch *batch);

#endif
