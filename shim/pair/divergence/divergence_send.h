/* SPDX-License-Identifier: Apache-2.0 */
/* divergence_send.h - the merge after a split brain.  The member that gives way (the sender)
 * transfers its writes to the member that remains the leader (the receiver).
 *
 *     sender (divergence_send.c)                 receiver (divergence_apply.c)
 *       serves clients                             serves clients
 *       a batch of changes ----------------------> stages them (divergence_stage.h)
 *       marks the keys as common <---------------- answers when they are durable
 *       ... until almost nothing is left
 *       stops serving
 *       the rest, and its head ------------------> jumps beyond both heads, so that all
 *       starts to catch up <---------------------- clients relist; merges everything
 *
 * A change has a key, its state at the split, and its current state (divergence_log.h).  An
 * interrupted merge continues where it stopped.
 *
 * A sender without a divergence log saves its database to a file instead (demote.h).  That happens
 * if it led with a vote, if its database was put back, or if either member ran an older release.
 * It first sends the writes of that database, which the receiver only lists (kept_writes.h).
 *
 * Threads: the pair's loop; the changes are read in a job.  Internal to shim/pair. */
#ifndef SHIM_PAIR_DIVERGENCE_DIVERGENCE_SEND_H
#define SHIM_PAIR_DIVERGENCE_DIVERGENCE_SEND_H

#include "shim/pair/divergence/divergence_apply.h"

struct divergence_send {
	struct pair_core *core;
	struct divergence_apply *receiver;
	enum { SEND_IDLE, SEND_READING, SEND_WAITING, SEND_SETTLING, SEND_CLEANING } stage;
	bool must_clean;  /* records of a finished split may remain */
	bool is_final;	  /* this member has stopped serving, so it cannot settle its changes */
	bool is_sent;	  /* the receiver has merged the last batch */
	bool begins_pass; /* the batch starts at the beginning of the log */
	unsigned passes;  /* since the merge began */
	size_t bytes, bytes_max; /* read, and allowed, while this member serves */
	uint64_t session;	 /* in which the batch was sent */
	uint64_t number;	 /* of the batch; never reused */
	uint64_t noted;		 /* the number of the newest batch that was settled locally */
	struct divergence_cursor cursor;
	struct store_reader *reader;
	struct loop_job reading;
	struct arena arena; /* holds the batch */
	Kedge__Stream__PairMergeBatch batch;
	struct divergence_log_changes changes;
	struct bytes terms; /* this member's record of terms (terms.h) */
	enum err e;
	struct op op;
	struct loop_task settled;
	struct loop_timer again;
	unsigned failures; /* batches in a row that the receiver could not store */
};

/* Call it after each decision.  Starts the next step of the merge if one is due. */
void divergence_send_continue(struct divergence_send *sender);
void divergence_send_stop(struct divergence_send *sender);
void divergence_send_free(struct divergence_send *sender); /* after the loop has ended */
/* The receiver for TRANSPORT_DIVERGENCE, with the sender as context.  Passes batches to
 * `receiver`. */
void divergence_send_receive(void *context, uint64_t session, struct buffer *message);

#endif
