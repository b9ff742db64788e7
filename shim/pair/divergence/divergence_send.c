/* SPDX-License-Identifier: Apache-2.0 */
/* divergence_send.c - the member that gives way after a split brain. */
#include "shim/pair/divergence/divergence_send.h"

#include "shim/base/list.h"
#include "shim/base/log.h"
#include "shim/base/retry_delay.h"
#include "shim/pair/divergence/change_record.h"
#include "shim/pair/divergence/divergence_stage.h"
#include "shim/pair/divergence/journal_copy.h"
#include "shim/pair/divergence/kept_writes.h"
#include "shim/pair/divergence/lease_merge.h"
#include "shim/pair/mistakes.h"
#include "shim/pair/replication/terms.h"
#include "shim/store/client_wait.h"

#include <openssl/rand.h>
#include <stdlib.h>

#ifndef DIVERGENCE_BATCH_BYTES
#define DIVERGENCE_BATCH_BYTES (256 * 1024)
#define DIVERGENCE_PASSES_MAX 8 /* over the log, in case clients write faster than it is sent */
#endif
#define LAST_BYTES (DIVERGENCE_BATCH_BYTES / 4) /* may remain when serving stops */

/* --- whether a batch is due ------------------------------------------------------------------- */

/* The member has stopped serving, and no write to its disk is in progress. */
static bool is_demoted(const struct election *election)
{
	return election->facts.diverged && !election->is_secured &&
	       election->role == PAIR_WAITING && election->head >= 0;
}

/* Nothing is sent until the in-flight writes have been recorded. */
static bool must_send(const struct divergence_send *sender)
{
	const struct election *election = &sender->core->election;

	if (!election->connected || !election->other.merges ||
	    election->other.role != PAIR_DEGRADED || sender->core->is_jumping)
		return false;
	if (is_demoted(election)) /* The comparison shows which writes are kept. */
		return !sender->is_sent && election->comparison.is_known;
	return election_yields(election) && election->facts.fork && !election->is_sent;
}

static void end_batch(struct divergence_send *sender)
{
	arena_fini(&sender->arena);
	sender->changes = (struct divergence_log_changes){0};
	sender->terms = bytes_of(NULL, 0);
	sender->stage = SEND_IDLE;
}

static void on_again(struct loop_timer *timer)
{
	divergence_send_continue(container_of(timer, struct divergence_send, again));
}

static void try_again(struct divergence_send *sender)
{
	end_batch(sender);
	sender->cursor.size = 0;
	sender->again.fn = on_again;
	if (!sender->core->is_stopping)
		loop_timer_start(sender->core->loop, &sender->again,
				 (uint64_t)retry_delay_ms(sender->failures, 0), 0);
}

/* --- sending a batch -------------------------------------------------------------------------- */

static bool is_last(const struct divergence_send *sender)
{
	return sender->is_final && !sender->cursor.size;
}

/* A final pass reads the kept writes and the journal before the divergence log. */
static enum err read_next(struct divergence_send *sender)
{
	struct divergence_cursor *cursor = &sender->cursor;
	const struct kept_source source = {sender->core, sender->reader, DIVERGENCE_BATCH_BYTES};
	enum err e = ERR_OK;

	if (cursor->kept.last && (!cursor->size || kept_writes_are_under_way(cursor)))
		e = kept_writes_read(&source, cursor, &sender->arena, &sender->batch);
	if (e || kept_writes_are_under_way(cursor))
		return e;
	if (sender->is_final && (!cursor->size || journal_copy_is_under_way(cursor)))
		e = journal_copy_read(sender->reader, cursor, DIVERGENCE_BATCH_BYTES,
				      &sender->arena, &sender->batch);
	if (e || journal_copy_is_under_way(cursor) || !cursor->since)
		return e;
	return divergence_log_read(sender->reader, cursor, DIVERGENCE_BATCH_BYTES, &sender->arena,
				   &sender->changes);
}

static void read_changes(struct loop_job *job)
{
	struct divergence_send *sender = container_of(job, struct divergence_send, reading);
	Kedge__Stream__PairMergeBatch *batch = &sender->batch;
	const struct pair_hooks *hooks = &sender->core->hooks;
	struct bytes position = {0}, writes = {0};
	bool found;

	kedge__stream__pair_merge_batch__init(batch);
	sender->e =
		sender->reader ? ERR_OK : store_reader_new(sender->core->store, &sender->reader);
	if (!sender->e)
		sender->e = store_state_get(sender->reader, TERMS_NAME, &sender->arena, &found,
					    &sender->terms);
	if (!sender->e && (sender->cursor.since || sender->cursor.kept.last) &&
	    !(sender->is_final && has_mistake(HALF_TOLD)))
		sender->e = read_next(sender);
	/* Writes that are only listed need not wait for sync. */
	if (!sender->e && is_last(sender) && sender->cursor.since && hooks->sync_position_read)
		sender->e = hooks->sync_position_read(sender->reader, &sender->arena, &position);
	if (!sender->e && is_last(sender) && hooks->sync_writes_read)
		sender->e = hooks->sync_writes_read(sender->reader, sender->cursor.since,
						    store_settled(sender->core->store),
						    &sender->arena, &writes);
	batch->sync_writes = data_of(writes);
	batch->sync_position = data_of(position);
	batch->fork = sender->cursor.since;
	batch->changes = sender->changes.list;
	batch->n_changes = sender->changes.count;
	if (!sender->e)
		sender->e = lease_merge_list(sender->core->store, sender->reader, &sender->arena,
					     batch);
}

static void send_batch(struct divergence_send *sender)
{
	Kedge__Stream__PairMergeBatch *batch = &sender->batch;

	if (!sender->number)
		RAND_bytes((uint8_t *)&sender->number, sizeof(sender->number) / 2);
	batch->number = ++sender->number;
	batch->settled = sender->noted;
	batch->is_final = sender->is_final;
	batch->head = is_last(sender) ? sender->core->election.head : 0;
	batch->terms = data_of(sender->terms);
	pair_assert(sender->stage == SEND_READING); /* one batch at a time */
	sender->stage = SEND_WAITING;
	if (divergence_message_send(sender->core, sender->session, batch))
		try_again(sender);
}

/* Clients can make a single pass endless, so the bytes are limited too. */
static bool must_stop_serving(struct divergence_send *sender)
{
	const struct divergence_log_changes *changes = &sender->changes;
	struct store_stats stats;

	if (!sender->bytes_max) {
		store_stats(sender->core->store, &stats);
		sender->bytes_max = 2 * (size_t)stats.in_use_bytes;
	}
	sender->bytes += changes->bytes;
	sender->passes += changes->is_all;
	return (sender->begins_pass && changes->is_all && changes->bytes <= LAST_BYTES) ||
	       sender->passes > DIVERGENCE_PASSES_MAX || sender->bytes > sender->bytes_max;
}

static void on_read(struct loop_job *job)
{
	struct divergence_send *sender = container_of(job, struct divergence_send, reading);
	bool is_late =
		!must_send(sender) || sender->is_final != is_demoted(&sender->core->election);

	if (sender->core->is_stopping || sender->e || is_late) {
		try_again(sender);
		return;
	}
	if (!sender->is_final && must_stop_serving(sender)) {
		end_batch(sender);
		election_changes_sent(&sender->core->election);
		core_decide(sender->core);
		return;
	}
	send_batch(sender);
}

/* --- the answer ------------------------------------------------------------------------------- */

static enum err settle(struct apply *apply, void *context)
{
	const struct divergence_send *sender = context;

	return divergence_log_settle(apply, sender->cursor.since, &sender->batch);
}

static void on_settled(struct op *op)
{
	struct divergence_send *sender = container_of(op, struct divergence_send, op);

	loop_post(sender->core->loop, &sender->settled);
}

static void after_settling(struct loop_task *task)
{
	struct divergence_send *sender = container_of(task, struct divergence_send, settled);

	if (sender->op.err) {
		try_again(sender);
		return;
	}
	sender->noted = sender->number;
	end_batch(sender);
	divergence_send_continue(sender);
}

static void handle_answer(struct divergence_send *sender, uint64_t session,
			  const Kedge__Stream__PairMergeBatch *answer)
{
	if (sender->stage != SEND_WAITING || session != sender->session ||
	    answer->number != sender->number)
		return;
	if (!answer->err) {
		ancestry_note_merge(sender->core, answer->merged_term, answer->merged_head);
		if (!core_write_facts(sender->core))
			return;
	}
	sender->failures = answer->err && answer->err != ERR_NOT_LEADER ? sender->failures + 1 : 0;
	if (answer->err) {
		try_again(sender);
	} else if (is_last(sender)) {
		if (sender->cursor.since)
			log_info("pair: the other member has merged this member's split-brain "
				 "writes");
		end_batch(sender);
		sender->is_sent = true;
		core_decide(sender->core);
	} else if (sender->is_final) {
		end_batch(sender);
		divergence_send_continue(sender);
	} else {
		sender->settled.fn = after_settling;
		sender->op = (struct op){.kind = OP_APPLY, .on_done = on_settled};
		sender->op.in.apply.fn = settle;
		sender->op.in.apply.context = sender;
		sender->stage = SEND_SETTLING;
		if (store_submit(sender->core->store, &sender->op))
			try_again(sender);
	}
}

/* --- cleaning up after the merge -------------------------------------------------------------- */

/* Another split may have begun since this op was submitted. */
static enum err clean(struct apply *apply, void *context)
{
	struct divergence_send *sender = context;
	enum err e;

	if (atomic_load(&sender->core->divergence_log.since))
		return ERR_OK;
	e = apply_delete_state(apply, LAST_BATCH_NAME);
	if (!e)
		e = divergence_stage_clean(apply, &sender->must_clean);
	return e || sender->must_clean ? e : divergence_log_clean(apply, &sender->must_clean);
}

static void after_cleaning(struct loop_task *task)
{
	struct divergence_send *sender = container_of(task, struct divergence_send, settled);

	sender->stage = SEND_IDLE;
	divergence_send_continue(sender);
}

static bool is_revealing(const struct divergence_send *sender)
{
	return sender->receiver->is_writing ||
	       client_wait_has(sender->core->store, CLIENT_WAIT_SPLIT_BRAIN);
}

static void clean_up(struct divergence_send *sender)
{
	sender->must_clean = false;
	sender->settled.fn = after_cleaning;
	sender->op = (struct op){.kind = OP_APPLY, .on_done = on_settled};
	sender->op.in.apply.fn = clean;
	sender->op.in.apply.context = sender;
	if (!store_submit(sender->core->store, &sender->op))
		sender->stage = SEND_CLEANING;
}

/* --- interface -------------------------------------------------------------------------------- */

void divergence_send_continue(struct divergence_send *sender)
{
	if (sender->stage == SEND_WAITING &&
	    sender->session != transport_session(sender->core->transport))
		end_batch(sender); /* its session has ended, so no answer will come */
	if (sender->stage != SEND_IDLE || sender->again.loop || sender->core->is_stopping ||
	    sender->core->is_fatal)
		return;
	sender->must_clean |=
		sender->core->election.facts.unfenced || sender->receiver->has_records;
	sender->receiver->has_records = false;
	if (!must_send(sender)) {
		sender->passes = 0;
		sender->bytes = sender->bytes_max = sender->cursor.size = 0;
		sender->is_sent &= sender->core->election.facts.diverged;
		if (sender->must_clean && sender->core->election.role == PAIR_LEADER &&
		    !is_revealing(sender))
			clean_up(sender);
		return;
	}
	if (sender->is_final != is_demoted(&sender->core->election) ||
	    sender->session != transport_session(sender->core->transport))
		sender->cursor.size = 0;
	sender->begins_pass = !sender->cursor.size;
	sender->session = transport_session(sender->core->transport);
	sender->is_final = is_demoted(&sender->core->election);
	sender->cursor.since = sender->core->election.facts.fork;
	if (sender->begins_pass)
		sender->cursor.kept =
			sender->is_final ? kept_writes_range(sender->core) : (struct kept_range){0};
	sender->stage = SEND_READING;
	arena_init(&sender->arena, SIZE_MAX);
	sender->reading.work = read_changes;
	sender->reading.done = on_read;
	if (loop_offload(sender->core->loop, &sender->reading))
		try_again(sender);
}

void divergence_send_stop(struct divergence_send *sender)
{
	loop_timer_stop(&sender->again);
	if (sender->stage == SEND_WAITING)
		end_batch(sender);
}

void divergence_send_free(struct divergence_send *sender)
{
	arena_fini(&sender->arena);
	store_reader_free(sender->reader);
}

void divergence_send_receive(void *context, uint64_t session, struct buffer *message)
{
	struct divergence_send *sender = context;
	struct bytes bytes = buffer_bytes(message);
	Kedge__Stream__PairMergeBatch *batch =
		kedge__stream__pair_merge_batch__unpack(NULL, bytes.size, bytes.data);

	if (!batch)
		log_warn("pair: cannot decode the writes that the other member sent after a split"
			 " brain. Run the same kedge version on both members");
	else if (batch->is_answer)
		handle_answer(sender, session, batch);
	else
		divergence_apply_receive(sender->receiver, session, message);
	if (batch)
		kedge__stream__pair_merge_batch__free_unpacked(batch, NULL);
}
