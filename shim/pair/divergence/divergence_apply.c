/* SPDX-License-Identifier: Apache-2.0 */
/* heeding.c - the box that leads on: takes in what the other one wrote apart, as writes of its own.
 *
 * A batch of changes may arrive twice if its answer was lost, and with other keys if the sender has
 * written more since.  So the record pair/told keeps the changes that the sender has not yet marked
 * as merged.  For a key in that record, the recorded value is the base of the next merge. */
#include "shim/base/list.h"
#include "shim/base/log.h"
#include "shim/pair/lease_merge.h"
#include "shim/pair/mistakes.h"
#include "shim/pair/pair_internal.h"
#include "shim/pair/telling.h"
#include "shim/pair/terms.h"

#include <stdlib.h>

#define JUMP_ROOM 10000 /* for what is written here before the head jumps */

static void go_on(struct pair *pair);

static struct bytes bytes_in(ProtobufCBinaryData data)
{
	return bytes_of(data.data, data.len);
}

/* The peer gives up its database only while this member's history contains the merge. */
static void locate_merge(struct pair *pair, Kedge__Stream__PairApart *answer)
{
	struct lineage lineage;

	ancestry_read(pair, &lineage);
	if (lineage.terms.count)
		answer->merged_term = lineage.terms.list[lineage.terms.count - 1].mark;
	answer->merged_head = lineage.head;
}

static void finish(struct pair *pair, enum err e)
{
	struct heeding *heeding = &pair->heeding;
	Kedge__Stream__PairApart answer = KEDGE__STREAM__PAIR_APART__INIT;
	uint64_t session = heeding->next_session;
	struct buffer next = heeding->next;

	answer.number = heeding->question->number;
	answer.is_answer = true;
	answer.err = (uint32_t)e;
	if (!e)
		locate_merge(pair, &answer);
	if (!pair->is_stopping)
		telling_say(pair, heeding->session, &answer);
	kedge__stream__pair_apart__free_unpacked(heeding->question, NULL);
	buffer_fini(&heeding->bytes);
	*heeding = (struct heeding){.next = BUFFER_INIT(0)};
	if (session && !pair->is_stopping)
		heeding_take(pair, session, &next);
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

static const Kedge__Stream__PairChange *find(const Kedge__Stream__PairApart *told,
					     const Kedge__Stream__PairChange *change)
{
	const Kedge__Stream__PairChange *found =
		told ? find_in(told->changes, told->n_changes, change) : NULL;

	return found || !told ? found : find_in(told->carried, told->n_carried, change);
}

/* The newest revision that both boxes had; -1: the terms do not go back so far, or the other box
 * is of a release that tells none. */
static enum err find_parting(struct apply *apply, const Kedge__Stream__PairApart *question,
			     int64_t *ret_revision)
{
	struct terms own, other;
	struct bytes record;
	bool found = false;
	enum err e = apply_get_state(apply, TERMS_NAME, &found, &record);

	if (e)
		return e;
	found = found && terms_read(record, &own) && terms_read(bytes_in(question->terms), &other);
	*ret_revision =
		found ? terms_common(&own, apply_revision(apply) - 1, &other, question->fork) : -1;
	return ERR_OK;
}

static bool is_it(const Kedge__Stream__PairLate *late, int64_t revision, bool is,
		  struct bytes value)
{
	return revision == late->revision && is == (bool)late->is &&
	       (!is || bytes_equal(value, bytes_in(late->value)));
}

/* Whether the key has that write, or had it.  Where neither a record nor the log goes back so far
 * it counts as the other's alone. */
static bool has_row(struct pair *pair, struct apply *apply, struct bytes key,
		    const Kedge__Stream__PairLate *late, struct arena *arena)
{
	struct store_reader *reader = NULL;
	struct fork_before before;
	struct apply_row row = {0};
	bool has;

	if (!apply_get(apply, key, &row) &&
	    is_it(late, row.visible_revision, row.live, row.kv.value))
		return true;
	if (!fork_before(&pair->fork, apply, key, arena, &before) &&
	    is_it(late, before.revision, before.was, before.value))
		return true;
	if (store_reader_new(pair->store, &reader))
		return false;
	has = !store_key_at(reader, key, late->revision, arena, &row) &&
	      is_it(late, row.visible_revision, row.live, row.kv.value);
	store_reader_free(reader);
	return has;
}

/* What was under way when the boxes parted may have come here: then both knew it, whatever became
 * of the key since. */
static bool is_here(struct pair *pair, struct apply *apply, const Kedge__Stream__PairChange *change,
		    int64_t parting, struct arena *arena)
{
	if (!change->late)
		return false;
	if (parting >= 0)
		return change->late->revision <= parting;
	return has_row(pair, apply, bytes_in(change->key), change->late, arena);
}

/* This box had begun to take the other's log when it was left alone: what came from there is
 * common, also what the other wrote apart.  Such revisions lie between the two jumps. */
static enum err find_common(struct pair *pair, struct apply *apply, struct arena *arena,
			    struct pair_change *taken)
{
	int64_t from = pair->heeding.question->fork;
	int64_t until = pair->heeding.apart_from;
	struct fork_before before;
	enum err e =
		until > from ? fork_before(&pair->fork, apply, taken->key, arena, &before) : ERR_OK;

	if (e || until <= from || before.revision <= from || before.revision > until)
		return e;
	taken->was = before.was;
	taken->before = before.value;
	taken->before_meta = before.meta;
	return ERR_OK;
}

static enum err take(struct pair *pair, struct apply *apply, const Kedge__Stream__PairApart *told)
{
	const Kedge__Stream__PairApart *question = pair->heeding.question;
	int64_t parting = -1;
	enum err e = find_parting(apply, question, &parting);

	for (size_t i = 0; i < question->n_changes && !e; i++) {
		const Kedge__Stream__PairChange *change = question->changes[i];
		const Kedge__Stream__PairChange *known = find(told, change);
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
		} else if (is_here(pair, apply, change, parting, &arena)) {
			taken.was = change->late->is;
			taken.before = bytes_in(change->late->value);
			taken.before_meta = bytes_in(change->late->meta);
		} else {
			e = find_common(pair, apply, &arena, &taken);
		}
		if (!e)
			e = lease_merge_judge(apply, question, change, &taken, &is_ignored);
		if (!e && !is_ignored)
			e = pair->hooks.merge(pair->hooks.context, apply, &taken);
		arena_fini(&arena);
	}
	return e;
}

/* Of `count` changes those that the question does not tell anew. */
static void carry(Kedge__Stream__PairApart *question, Kedge__Stream__PairChange **changes,
		  size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (!find_in(question->changes, question->n_changes, changes[i]))
			question->carried[question->n_carried++] = changes[i];
}

static enum err note(struct apply *apply, const struct heeding *heeding,
		     const Kedge__Stream__PairApart *told)
{
	Kedge__Stream__PairApart question = *heeding->question;
	size_t count = told ? told->n_changes + told->n_carried : 0;
	struct buffer record = BUFFER_INIT(LINE_MESSAGE_BYTES_MAX);
	enum err e = ERR_NOMEM;

	if (!count)
		return apply_set_state(apply, TOLD_NAME, buffer_bytes(&heeding->bytes));
	question.n_carried = 0;
	question.carried = calloc(count, sizeof(*question.carried));
	if (question.carried) {
		carry(&question, told->carried, told->n_carried);
		if (told->number != question.settled)
			carry(&question, told->changes, told->n_changes);
		if (buffer_reserve(&record,
				   kedge__stream__pair_apart__get_packed_size(&question))) {
			record.size =
				kedge__stream__pair_apart__pack(&question, buffer_end(&record));
			e = apply_set_state(apply, TOLD_NAME, buffer_bytes(&record));
		}
	}
	free(question.carried);
	buffer_fini(&record);
	return e;
}

static enum err take_all(struct apply *apply, void *context)
{
	struct pair *pair = context;
	struct heeding *heeding = &pair->heeding;
	Kedge__Stream__PairApart *told = NULL;
	struct ended_leases ended = {0};
	struct bytes record;
	bool found = false;
	enum err e = apply_get_state(apply, TOLD_NAME, &found, &record);

	if (!e && found)
		told = kedge__stream__pair_apart__unpack(NULL, record.size, record.data);
	if (told && (told->fork != heeding->question->fork || errs(TOLD_TWICE))) {
		kedge__stream__pair_apart__free_unpacked(told, NULL);
		told = NULL;
	}
	if (!e)
		e = lease_merge_begin(apply, heeding->question, &ended);
	if (!e)
		e = take(pair, apply, told);
	e = lease_merge_end(apply, &ended, e);
	if (!e)
		e = note(apply, heeding, told);
	if (told)
		kedge__stream__pair_apart__free_unpacked(told, NULL);
	return e;
}

/* --- one op after the other ------------------------------------------------------------------- */

static void on_op_done(struct op *op)
{
	struct pair *pair = container_of(op, struct pair, heeding.op);

	loop_post(pair->loop, &pair->heeding.done);
}

static void after_op(struct loop_task *task)
{
	struct pair *pair = container_of(task, struct pair, heeding.done);
	struct heeding *heeding = &pair->heeding;
	enum err e = heeding->op.err;

	if (heeding->op.kind == OP_APPLY || pair->is_stopping) {
		if (e)
			log_warn("pair: cannot merge the other member's split-brain writes; the"
				 " merge will be retried",
				 LOG_STRING("error", err_text(e)));
		finish(pair, pair->is_stopping ? ERR_STOPPED : e);
		return;
	}
	if (e) {
		finish(pair, e); /* which may begin with the next question */
		return;
	}
	heeding->has_jumped = true;
	go_on(pair);
}

/* All that clients of either box know lies behind the jump, and counts as compacted. */
static int64_t beyond_both(const struct pair *pair)
{
	int64_t own = store_head(pair->store), other = pair->heeding.question->head;

	return (own > other ? own : other) + JUMP_ROOM;
}

static void go_on(struct pair *pair)
{
	struct heeding *heeding = &pair->heeding;
	const Kedge__Stream__PairApart *question = heeding->question;
	struct op *op = &heeding->op;

	*op = (struct op){.kind = OP_APPLY, .on_done = on_op_done};
	if (question->head && !heeding->has_jumped && !errs(NO_RELIST)) {
		op->kind = OP_JUMP;
		op->in.jump.revision = beyond_both(pair);
	} else {
		heeding->apart_from = rules_apart_from(&pair->rules);
		op->in.apply.fn = take_all;
		op->in.apply.context = pair;
	}
	heeding->done.fn = after_op;
	if (store_submit(pair->store, op))
		finish(pair, ERR_STOPPED);
}

void heeding_take(struct pair *pair, uint64_t session, struct buffer *message)
{
	struct heeding *heeding = &pair->heeding;
	struct buffer bytes = *message;

	*message = BUFFER_INIT(0);
	if (heeding->question) { /* of a session that is over */
		buffer_fini(&heeding->next);
		heeding->next = bytes;
		heeding->next_session = session;
		return;
	}
	heeding->question = kedge__stream__pair_apart__unpack(NULL, buffer_bytes(&bytes).size,
							      buffer_bytes(&bytes).data);
	heeding->bytes = bytes;
	heeding->session = session;
	if (!heeding->question)
		buffer_fini(&heeding->bytes);
	else if (pair->rules.role != PAIR_ALONE || !pair->hooks.merge)
		finish(pair, ERR_NOT_LEADER);
	else
		go_on(pair);
}

void heeding_free(struct heeding *heeding)
{
	if (heeding->question)
		kedge__stream__pair_apart__free_unpacked(heeding->question, NULL);
	buffer_fini(&heeding->bytes);
	buffer_fini(&heeding->next);
}
