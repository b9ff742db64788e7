/* SPDX-License-Identifier: Apache-2.0 */
/* divergence_apply.c - takes each batch of the peer through the steps of the merge, one op at a
 * time.  A reveal that was interrupted continues without a batch. */
#include "shim/pair/divergence/divergence_apply.h"

#include "shim/base/list.h"
#include "shim/base/log.h"
#include "shim/base/retry_delay.h"
#include "shim/pair/divergence/change_record.h"
#include "shim/pair/divergence/divergence_stage.h"
#include "shim/pair/mistakes.h"
#include "shim/store/client_wait.h"

#define JUMP_ROOM 10000 /* revisions left for local writes before the head jumps */
#define AGAIN_MS 1000
#define SYNC_PATIENCE_TRIES 15 /* Taking over the link to the hub takes a few seconds. */

#define CANNOT_MERGE "cannot merge the other member's split-brain writes yet: "
#define NEEDS_SPACE CANNOT_MERGE "the disk is too full for them. Free some space"
#define NEEDS_SYNC \
	CANNOT_MERGE \
	"they may depend on changes from the hub that this member lacks. Restore its connection" \
	" to the hub. To merge now, although Kubernetes may then delete objects whose owner is" \
	" missing, run `kedge pair acknowledge` on this member"

/* --- answering -------------------------------------------------------------------------------- */

static void report(struct divergence_apply *receiver, const char *problem)
{
	const char *shown = receiver->core->status.problem; /* no lock: this thread writes it */

	if (problem[0] || !strncmp(shown, CANNOT_MERGE, strlen(CANNOT_MERGE)))
		core_set_problem(receiver->core, problem);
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
	receiver->batch = NULL;
	receiver->next = BUFFER_INIT(0);
	receiver->next_session = 0;
	report(receiver, "");
	if (session && !receiver->core->is_stopping)
		divergence_apply_receive(receiver, session, &next);
	buffer_fini(&next);
}

/* --- ops -------------------------------------------------------------------------------------- */

static enum err stage(struct apply *apply, void *context)
{
	struct divergence_apply *receiver = context;
	struct received_batch received = {.core = receiver->core,
					  .batch = receiver->batch,
					  .diverged_from = receiver->diverged_from};

	return divergence_stage_add(apply, &received, &receiver->has_more);
}

static enum err reveal(struct apply *apply, void *context)
{
	struct divergence_apply *receiver = context;

	return divergence_stage_reveal(apply, receiver->core, &receiver->has_more);
}

static void on_again(struct loop_timer *timer)
{
	divergence_apply_continue(container_of(timer, struct divergence_apply, again));
}

static void try_later(struct divergence_apply *receiver, int64_t delay_ms)
{
	receiver->again.fn = on_again;
	if (!receiver->core->is_stopping)
		loop_timer_start(receiver->core->loop, &receiver->again, (uint64_t)delay_ms, 0);
}

static void fail(struct divergence_apply *receiver, enum err e)
{
	log_warn("pair: cannot merge the other member's split-brain writes; the merge will be"
		 " retried",
		 LOG_STRING("error", err_text(e)));
	try_later(receiver, retry_delay_ms(receiver->failures, 0));
	if (receiver->batch)
		finish(receiver, e);
}

static void after_op(struct loop_task *task)
{
	struct divergence_apply *receiver = container_of(task, struct divergence_apply, done);
	enum err e = receiver->core->is_stopping ? ERR_STOPPED : receiver->op.err;

	receiver->is_writing = false;
	receiver->failures = e && e != ERR_NOT_LEADER ? receiver->failures + 1 : 0;
	if (e) {
		fail(receiver, e);
		return;
	}
	if (receiver->batch && receiver->written == receiver->step && !receiver->has_more) {
		if (receiver->step == MERGE_REVEAL || !receiver->batch->head)
			finish(receiver, ERR_OK);
		else
			receiver->step++;
	}
	core_decide(receiver->core);
}

static void on_op_done(struct op *op)
{
	struct divergence_apply *receiver = container_of(op, struct divergence_apply, op);

	loop_post(receiver->core->loop, &receiver->done);
}

/* A revision beyond all that clients of either member know.  The jump compacts everything
 * before. */
static int64_t jump_target(const struct divergence_apply *receiver)
{
	int64_t own = store_head(receiver->core->store), other = receiver->batch->head;

	return (own > other ? own : other) + JUMP_ROOM;
}

static void submit(struct divergence_apply *receiver, enum divergence_step step)
{
	struct op *op = &receiver->op;
	enum err e;

	*op = (struct op){.kind = step == MERGE_JUMP ? OP_JUMP : OP_APPLY, .on_done = on_op_done};
	if (step == MERGE_JUMP) {
		op->in.jump.revision = jump_target(receiver);
	} else {
		op->in.apply.fn = step == MERGE_STAGE ? stage : reveal;
		op->in.apply.context = receiver;
	}
	receiver->diverged_from = election_diverged_from(&receiver->core->election);
	receiver->written = step;
	receiver->has_records = true;
	receiver->has_more = false;
	receiver->done.fn = after_op;
	e = store_submit(receiver->core->store, op);
	receiver->is_writing = !e;
	if (e)
		fail(receiver, e);
}

/* --- choosing the next op --------------------------------------------------------------------- */

/* The sender's log omits what it got through sync, such as the owner of an object that it wrote. */
static enum err check_sync(struct divergence_apply *receiver, struct store_reader *reader)
{
	const struct pair_hooks *hooks = &receiver->core->hooks;
	struct bytes position = bytes_in(receiver->batch->sync_position);
	bool is_reached = !position.size || !hooks->sync_position_is_reached || receiver->is_forced;
	enum err e = is_reached ? ERR_OK
				: hooks->sync_position_is_reached(reader, position, &is_reached);

	if (e || is_reached)
		return e;
	if (!receiver->sync_tries++)
		log_info(
			"pair: the merge waits for changes from the hub that the other member has");
	report(receiver, receiver->sync_tries > SYNC_PATIENCE_TRIES ? NEEDS_SYNC : "");
	return ERR_AGAIN;
}

/* AGAIN: the next step of the batch has to wait. */
static enum err check_step(struct divergence_apply *receiver)
{
	struct store_reader *reader = replication_reader(receiver->core->stream);
	int64_t bytes = 0;
	enum err e = ERR_OK;

	if (receiver->step == MERGE_STAGE &&
	    (receiver->batch->n_changes || receiver->batch->n_kept))
		bytes = (int64_t)kedge__stream__pair_merge_batch__get_packed_size(receiver->batch);
	if (receiver->step == MERGE_REVEAL)
		e = divergence_stage_bytes(reader, &bytes);
	if (e || !bytes)
		return e;
	if (store_room_for(receiver->core->store, bytes)) {
		report(receiver, NEEDS_SPACE);
		return ERR_AGAIN;
	}
	return receiver->step == MERGE_REVEAL ? check_sync(receiver, reader) : ERR_OK;
}

static void continue_batch(struct divergence_apply *receiver)
{
	enum err e;

	if (receiver->step == MERGE_JUMP && has_mistake(NO_RELIST))
		receiver->step++;
	e = check_step(receiver);
	if (e == ERR_AGAIN)
		try_later(receiver, AGAIN_MS);
	else if (e)
		fail(receiver, e);
	else
		submit(receiver, receiver->step);
}

/* Merged rows are stamped like a client's writes, so they need a member that is ready for those. */
void divergence_apply_continue(struct divergence_apply *receiver)
{
	struct pair_core *core = receiver->core;

	if (receiver->is_writing || core->is_stopping || core->is_fatal)
		return;
	if (receiver->batch && (core->election.role != PAIR_DEGRADED || !core->hooks.merge ||
				receiver->session != transport_session(core->transport)))
		finish(receiver, ERR_NOT_LEADER); /* this may start the next batch */
	if (receiver->is_writing || receiver->again.loop || !core->accepts_writes ||
	    core->is_jumping)
		return;
	if (client_wait_has(core->store, CLIENT_WAIT_SPLIT_BRAIN))
		submit(receiver, MERGE_REVEAL);
	else if (receiver->batch)
		continue_batch(receiver);
}

void divergence_apply_receive(struct divergence_apply *receiver, uint64_t session,
			      struct buffer *message)
{
	struct bytes bytes = buffer_bytes(message);

	if (receiver->batch) { /* the current batch is from a session that has ended */
		buffer_fini(&receiver->next);
		receiver->next = *message;
		receiver->next_session = session;
		*message = BUFFER_INIT(0);
	} else {
		receiver->batch =
			kedge__stream__pair_merge_batch__unpack(NULL, bytes.size, bytes.data);
		receiver->session = session;
		receiver->step = MERGE_STAGE;
		receiver->sync_tries = 0;
		receiver->is_forced = false;
	}
	divergence_apply_continue(receiver);
}

void divergence_apply_acknowledge(struct divergence_apply *receiver)
{
	receiver->is_forced |= receiver->sync_tries > SYNC_PATIENCE_TRIES;
}

void divergence_apply_free(struct divergence_apply *receiver)
{
	if (receiver->batch)
		kedge__stream__pair_merge_batch__free_unpacked(receiver->batch, NULL);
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
