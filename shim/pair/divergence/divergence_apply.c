/* SPDX-License-Identifier: Apache-2.0 */
/* divergence_apply.c - applies the changes that the peer made during a split brain as local writes.
 *
 * A batch of changes may arrive twice if its answer was lost, and with other keys if the sender has
 * written more since.  So the record pair/told keeps the changes that the sender has not yet marked
 * as merged.  For a key in that record, the recorded value is the base of the next merge. */
#include "shim/pair/divergence/divergence_apply.h"

#include "shim/base/list.h"
#include "shim/base/log.h"
#include "shim/pair/divergence/lease_merge.h"
#include "shim/pair/mistakes.h"
#include "shim/pair/replication/terms.h"

#include <stdlib.h>

#define JUMP_ROOM 10000 /* revisions left for local writes before the head jumps */

static void submit_next(struct divergence_apply *receiver);

static struct bytes bytes_in(ProtobufCBinaryData data)
{
	return bytes_of(data.data, data.len);
}

/* The peer gives up its database only while this member's history contains the merge. */
static void locate_merge(struct divergence_apply *receiver, Kedge__Stream__PairMergeBatch *answer)
{
	struct lineage lineage;

	ancestry_read(receiver->core, &lineage);
	if (lineage.terms.count)
		answer->merged_term = lineage.terms.list[lineage.terms.count - 1].mark;
	answer->merged_head = lineage.head;
}

static void finish(struct divergence_apply *receiver, enum err e)
{
	Kedge__Stream__PairMergeBatch answer = KEDGE__STREAM__PAIR_MERGE_BATCH__INIT;
	uint64_t session = receiver->next_session;
	struct buffer next = receiver->next;

	answer.number = receiver->batch->number;
	answer.is_answer = true;
	answer.err = (uint32_t)e;
	if (!e)
		locate_merge(receiver, &answer);
	if (!receiver->core->is_stopping)
		divergence_message_send(receiver->core, receiver->session, &answer);
	kedge__stream__pair_merge_batch__free_unpacked(receiver->batch, NULL);
	buffer_fini(&receiver->bytes);
	*receiver = (struct divergence_apply){.core = receiver->core, .next = BUFFER_INIT(0)};
	if (session && !receiver->core->is_stopping)
		divergence_apply_receive(receiver, session, &next);
	buffer_fini(&next);
}

/* --- changes, on the writer ------------------------------------------------------------------- */

static const Kedge__Stream__PairChange *find_in(Kedge__Stream__PairChange *const *changes,
						size_t count,
						const Kedge__Stream__PairChange *change)
{
	for (size_t i = 0; i < count; i++)
		if (bytes_equal(bytes_in(changes[i]->key), bytes_in(change->key)))
			return changes[i];
	return NULL;
}

static const Kedge__Stream__PairChange *find(const Kedge__Stream__PairMergeBatch *previous,
					     const Kedge__Stream__PairChange *change)
{
	const Kedge__Stream__PairChange *found =
		previous ? find_in(previous->changes, previous->n_changes, change) : NULL;

	return found || !previous ? found : find_in(previous->carried, previous->n_carried, change);
}

/* Finds the newest revision that both members had.  It is -1 if the terms do not go back that far,
 * or if the peer's release sends no terms. */
static enum err find_common_revision(struct apply *apply,
				     const Kedge__Stream__PairMergeBatch *batch,
				     int64_t *ret_revision)
{
	struct terms own, other;
	struct bytes record;
	bool found = false;
	enum err e = apply_get_state(apply, TERMS_NAME, &found, &record);

	if (e)
		return e;
	found = found && terms_read(record, &own) && terms_read(bytes_in(batch->terms), &other);
	*ret_revision =
		found ? terms_common(&own, apply_revision(apply) - 1, &other, batch->fork) : -1;
	return ERR_OK;
}

static bool matches(const Kedge__Stream__PairInFlight *late, int64_t revision, bool is,
		    struct bytes value)
{
	return revision == late->revision && is == (bool)late->is &&
	       (!is || bytes_equal(value, bytes_in(late->value)));
}

/* Whether this member has or had the in-flight write.  If neither the divergence log nor the
 * store's log goes back that far, the write counts as the peer's only. */
static bool has_row(struct divergence_apply *receiver, struct apply *apply, struct bytes key,
		    const Kedge__Stream__PairInFlight *late, struct arena *arena)
{
	struct store_reader *reader = NULL;
	struct divergence_log_base before;
	struct apply_row row = {0};
	bool has;

	if (!apply_get(apply, key, &row) &&
	    matches(late, row.visible_revision, row.live, row.kv.value))
		return true;
	if (!divergence_log_base(&receiver->core->divergence_log, apply, key, arena, &before) &&
	    matches(late, before.revision, before.was, before.value))
		return true;
	if (store_reader_new(receiver->core->store, &reader))
		return false;
	has = !store_key_at(reader, key, late->revision, arena, &row) &&
	      matches(late, row.visible_revision, row.live, row.kv.value);
	store_reader_free(reader);
	return has;
}

/* Whether a write that was in progress at the split reached this member.  If so, that write is the
 * common base, whatever has happened to the key since. */
static bool is_here(struct divergence_apply *receiver, struct apply *apply,
		    const Kedge__Stream__PairChange *change, int64_t parting, struct arena *arena)
{
	if (!change->late)
		return false;
	if (parting >= 0)
		return change->late->revision <= parting;
	return has_row(receiver, apply, bytes_in(change->key), change->late, arena);
}

/* This member may have been catching up when it lost its peer.  What it received from the peer is
 * then common, including the peer's writes during the split.  Such revisions lie between the jumps
 * of the two members. */
static enum err find_common(struct divergence_apply *receiver, struct apply *apply,
			    struct arena *arena, struct pair_change *taken)
{
	int64_t from = receiver->batch->fork;
	int64_t until = receiver->diverged_from;
	struct divergence_log_base before;
	enum err e = until > from ? divergence_log_base(&receiver->core->divergence_log, apply,
							taken->key, arena, &before)
				  : ERR_OK;

	if (e || until <= from || before.revision <= from || before.revision > until)
		return e;
	taken->was = before.was;
	taken->before = before.value;
	taken->before_meta = before.meta;
	return ERR_OK;
}

static enum err merge_changes(struct divergence_apply *receiver, struct apply *apply,
			      const Kedge__Stream__PairMergeBatch *previous)
{
	const Kedge__Stream__PairMergeBatch *batch = receiver->batch;
	int64_t parting = -1;
	enum err e = find_common_revision(apply, batch, &parting);

	for (size_t i = 0; i < batch->n_changes && !e; i++) {
		const Kedge__Stream__PairChange *change = batch->changes[i];
		const Kedge__Stream__PairChange *known = find(previous, change);
		struct pair_change taken = {
			.key = bytes_in(change->key),
			.was = change->was,
			.before = bytes_in(change->before),
			.is = change->is,
			.after = bytes_in(change->after),
			.lease = change->lease,
			.before_meta = bytes_in(change->before_meta),
			.after_meta = bytes_in(change->after_meta),
		};
		bool is_ignored = false;
		struct arena arena;

		arena_init(&arena, STATE_VALUE_BYTES_MAX);
		if (known) {
			taken.was = known->is;
			taken.before = bytes_in(known->after);
			taken.before_meta = bytes_in(known->after_meta);
		} else if (is_here(receiver, apply, change, parting, &arena)) {
			taken.was = change->late->is;
			taken.before = bytes_in(change->late->value);
			taken.before_meta = bytes_in(change->late->meta);
		} else {
			e = find_common(receiver, apply, &arena, &taken);
		}
		if (!e)
			e = lease_merge_judge(apply, batch, change, &taken, &is_ignored);
		if (!e && !is_ignored)
			e = receiver->core->hooks.merge(receiver->core->hooks.context, apply,
							&taken);
		arena_fini(&arena);
	}
	return e;
}

/* Carries over the earlier changes whose keys are not in the new batch. */
static void carry(Kedge__Stream__PairMergeBatch *batch, Kedge__Stream__PairChange **changes,
		  size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (!find_in(batch->changes, batch->n_changes, changes[i]))
			batch->carried[batch->n_carried++] = changes[i];
}

static enum err record_batch(struct apply *apply, const struct divergence_apply *receiver,
			     const Kedge__Stream__PairMergeBatch *previous)
{
	Kedge__Stream__PairMergeBatch batch = *receiver->batch;
	size_t count = previous ? previous->n_changes + previous->n_carried : 0;
	struct buffer record = BUFFER_INIT(TRANSPORT_MESSAGE_BYTES_MAX);
	enum err e = ERR_NOMEM;

	if (!count)
		return apply_set_state(apply, LAST_BATCH_NAME, buffer_bytes(&receiver->bytes));
	batch.n_carried = 0;
	batch.carried = calloc(count, sizeof(*batch.carried));
	if (batch.carried) {
		carry(&batch, previous->carried, previous->n_carried);
		if (previous->number != batch.settled)
			carry(&batch, previous->changes, previous->n_changes);
		if (buffer_reserve(&record,
				   kedge__stream__pair_merge_batch__get_packed_size(&batch))) {
			record.size =
				kedge__stream__pair_merge_batch__pack(&batch, buffer_end(&record));
			e = apply_set_state(apply, LAST_BATCH_NAME, buffer_bytes(&record));
		}
	}
	free(batch.carried);
	buffer_fini(&record);
	return e;
}

static enum err merge_batch(struct apply *apply, void *context)
{
	struct divergence_apply *receiver = context;
	Kedge__Stream__PairMergeBatch *previous = NULL;
	struct ended_leases ended = {0};
	struct bytes record;
	bool found = false;
	enum err e = apply_get_state(apply, LAST_BATCH_NAME, &found, &record);

	if (!e && found)
		previous = kedge__stream__pair_merge_batch__unpack(NULL, record.size, record.data);
	if (previous && (previous->fork != receiver->batch->fork || has_mistake(TOLD_TWICE))) {
		kedge__stream__pair_merge_batch__free_unpacked(previous, NULL);
		previous = NULL;
	}
	if (!e)
		e = lease_merge_begin(apply, receiver->batch, &ended);
	if (!e)
		e = merge_changes(receiver, apply, previous);
	e = lease_merge_end(apply, &ended, e);
	if (!e)
		e = record_batch(apply, receiver, previous);
	if (previous)
		kedge__stream__pair_merge_batch__free_unpacked(previous, NULL);
	return e;
}

/* --- ops, one at a time ----------------------------------------------------------------------- */

static void on_op_done(struct op *op)
{
	struct divergence_apply *receiver = container_of(op, struct divergence_apply, op);

	loop_post(receiver->core->loop, &receiver->done);
}

static void after_op(struct loop_task *task)
{
	struct divergence_apply *receiver = container_of(task, struct divergence_apply, done);
	enum err e = receiver->op.err;

	if (receiver->op.kind == OP_APPLY || receiver->core->is_stopping) {
		if (e)
			log_warn("pair: cannot merge the other member's split-brain writes; the"
				 " merge will be retried",
				 LOG_STRING("error", err_text(e)));
		finish(receiver, receiver->core->is_stopping ? ERR_STOPPED : e);
		return;
	}
	if (e) {
		finish(receiver, e); /* this may start the next batch */
		return;
	}
	receiver->has_jumped = true;
	submit_next(receiver);
}

/* A revision beyond all that clients of either member know.  The jump compacts everything
 * before. */
static int64_t jump_target(const struct divergence_apply *receiver)
{
	int64_t own = store_head(receiver->core->store), other = receiver->batch->head;

	return (own > other ? own : other) + JUMP_ROOM;
}

static void submit_next(struct divergence_apply *receiver)
{
	const Kedge__Stream__PairMergeBatch *batch = receiver->batch;
	struct op *op = &receiver->op;

	*op = (struct op){.kind = OP_APPLY, .on_done = on_op_done};
	if (batch->head && !receiver->has_jumped && !has_mistake(NO_RELIST)) {
		op->kind = OP_JUMP;
		op->in.jump.revision = jump_target(receiver);
	} else {
		receiver->diverged_from = election_diverged_from(&receiver->core->election);
		op->in.apply.fn = merge_batch;
		op->in.apply.context = receiver;
	}
	receiver->done.fn = after_op;
	if (store_submit(receiver->core->store, op))
		finish(receiver, ERR_STOPPED);
}

void divergence_apply_receive(struct divergence_apply *receiver, uint64_t session,
			      struct buffer *message)
{
	struct buffer bytes = *message;

	*message = BUFFER_INIT(0);
	if (receiver->batch) { /* the current batch is from a session that has ended */
		buffer_fini(&receiver->next);
		receiver->next = bytes;
		receiver->next_session = session;
		return;
	}
	receiver->batch = kedge__stream__pair_merge_batch__unpack(NULL, buffer_bytes(&bytes).size,
								  buffer_bytes(&bytes).data);
	receiver->bytes = bytes;
	receiver->session = session;
	if (!receiver->batch)
		buffer_fini(&receiver->bytes);
	else if (receiver->core->election.role != PAIR_DEGRADED || !receiver->core->hooks.merge)
		finish(receiver, ERR_NOT_LEADER);
	else
		submit_next(receiver);
}

void divergence_apply_free(struct divergence_apply *receiver)
{
	if (receiver->batch)
		kedge__stream__pair_merge_batch__free_unpacked(receiver->batch, NULL);
	buffer_fini(&receiver->bytes);
	buffer_fini(&receiver->next);
}

enum err divergence_message_send(struct pair_core *core, uint64_t session,
				 const Kedge__Stream__PairMergeBatch *batch)
{
	struct buffer bytes = BUFFER_INIT(TRANSPORT_MESSAGE_BYTES_MAX);
	enum err e = ERR_NOMEM;

	if (buffer_reserve(&bytes, kedge__stream__pair_merge_batch__get_packed_size(batch))) {
		bytes.size = kedge__stream__pair_merge_batch__pack(batch, buffer_end(&bytes));
		e = transport_send(core->transport, session, TRANSPORT_DIVERGENCE,
				   buffer_bytes(&bytes));
	}
	buffer_fini(&bytes);
	return e;
}
