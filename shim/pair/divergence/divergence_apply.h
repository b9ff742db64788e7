/* SPDX-License-Identifier: Apache-2.0 */
/* divergence_apply.h - the receiver of the merge after a split brain, which is the member that
 * remains the leader.  divergence_send.h describes the protocol.
 *
 * Threads: the pair's loop.  Internal to shim/pair. */
#ifndef SHIM_PAIR_DIVERGENCE_DIVERGENCE_APPLY_H
#define SHIM_PAIR_DIVERGENCE_DIVERGENCE_APPLY_H

#include "shim/pair/core.h"

#define LAST_BATCH_NAME BYTES_LITERAL("pair/told")

struct divergence_apply {
	struct pair_core *core;
	uint64_t session;
	Kedge__Stream__PairMergeBatch *batch; /* being merged; NULL: none */
	struct buffer bytes;		      /* the encoded form of `batch` */
	bool has_jumped;
	int64_t diverged_from; /* a copy of election_diverged_from() for the writer */
	struct op op;
	struct loop_task done;
	struct buffer next; /* a batch that arrived during the merge of `batch` */
	uint64_t next_session;
};

/* Merges an encoded batch and answers it.  Takes the memory of the message. */
void divergence_apply_receive(struct divergence_apply *receiver, uint64_t session,
			      struct buffer *message);
void divergence_apply_free(struct divergence_apply *receiver); /* after the loop has ended */
/* Sends a batch or an answer. */
enum err divergence_message_send(struct pair_core *core, uint64_t session,
				 const Kedge__Stream__PairMergeBatch *batch);

#endif
