/* SPDX-License-Identifier: Apache-2.0 */
/* telling.c - the box that makes way. */
#include "shim/pair/telling.h"

#include "shim/base/list.h"
#include "shim/base/log.h"
#include "shim/pair/lease_merge.h"
#include "shim/pair/mistakes.h"
#include "shim/pair/pair_internal.h"
#include "shim/pair/terms.h"

#include <openssl/rand.h>
#include <stdlib.h>

#ifndef TELLING_BYTES
#define TELLING_BYTES (256 * 1024)
#endif
#define LAST_BYTES (TELLING_BYTES / 4) /* so much may be left when this box stands aside */
#define ROUNDS_MAX 100000	       /* somebody writes faster than this is told */
#define AGAIN_MS 1000

/* --- words ------------------------------------------------------------------------------------ */

enum err telling_say(struct pair *pair, uint64_t session, const Kedge__Stream__PairApart *words)
{
	struct buffer bytes = BUFFER_INIT(LINE_MESSAGE_BYTES_MAX);
	enum err e = ERR_NOMEM;

	if (buffer_reserve(&bytes, kedge__stream__pair_apart__get_packed_size(words))) {
		bytes.size = kedge__stream__pair_apart__pack(words, buffer_end(&bytes));
		e = line_send(pair->line, session, LINE_APART, buffer_bytes(&bytes));
	}
	buffer_fini(&bytes);
	return e;
}

void telling_hear(void *context, uint64_t session, struct buffer *message)
{
	struct pair *pair = context;
	struct bytes bytes = buffer_bytes(message);
	Kedge__Stream__PairApart *words =
		kedge__stream__pair_apart__unpack(NULL, bytes.size, bytes.data);

	if (!words)
		log_warn("pair: cannot decode the writes that the other member sent after a split"
			 " brain. Run the same kedge version on both members");
	else if (words->is_answer)
		telling_heed_answer(pair, session, words);
	else
		heeding_take(pair, session, message);
	if (words)
		kedge__stream__pair_apart__free_unpacked(words, NULL);
}

/* --- whether ---------------------------------------------------------------------------------- */

/* It stands aside, and the disk is still. */
static bool is_aside(const struct rules *rules)
{
	return rules->facts.apart && !rules->is_aside && rules->role == PAIR_WAITS &&
	       rules->head >= 0;
}

/* Not before it is noted what was under way. */
static bool must_tell(const struct pair *pair)
{
	const struct rules *rules = &pair->rules;

	if (!rules->linked || !rules->other.merges || rules->other.role != PAIR_ALONE ||
	    pair->is_jumping)
		return false;
	return is_aside(rules) ? !pair->telling.is_told
			       : rules_yields(rules) && rules->facts.fork && !rules->is_told;
}

static void end_question(struct telling *telling)
{
	arena_fini(&telling->arena);
	telling->changes = (struct fork_changes){0};
	telling->terms = bytes_of(NULL, 0);
	telling->stage = TELLS_NOTHING;
}

static void on_again(struct loop_timer *timer)
{
	telling_go_on(container_of(timer, struct pair, telling.again));
}

static void try_again(struct pair *pair)
{
	end_question(&pair->telling);
	pair->telling.again.fn = on_again;
	if (!pair->is_stopping)
		loop_timer_start(pair->loop, &pair->telling.again, AGAIN_MS, 0);
}

/* --- a question ------------------------------------------------------------------------------- */

static void read_changes(struct loop_job *job)
{
	struct pair *pair = container_of(job, struct pair, telling.reading);
	struct telling *telling = &pair->telling;
	Kedge__Stream__PairApart *question = &telling->question;
	bool found;

	telling->e = telling->reader ? ERR_OK : store_reader_new(pair->store, &telling->reader);
	if (!telling->e)
		telling->e = store_state_get(telling->reader, TERMS_NAME, &telling->arena, &found,
					     &telling->terms);
	if (!telling->e && telling->fork && !(telling->is_last && errs(HALF_TOLD)))
		telling->e = fork_read(telling->reader, telling->fork,
				       telling->is_last ? SIZE_MAX : TELLING_BYTES, &telling->arena,
				       &telling->changes);
	kedge__stream__pair_apart__init(question);
	question->fork = telling->fork;
	question->changes = telling->changes.list;
	question->n_changes = telling->changes.count;
	if (!telling->e)
		telling->e =
			lease_merge_list(pair->store, telling->reader, &telling->arena, question);
}

static void ask(struct pair *pair)
{
	struct telling *telling = &pair->telling;
	Kedge__Stream__PairApart *question = &telling->question;

	if (!telling->number)
		RAND_bytes((uint8_t *)&telling->number, sizeof(telling->number) / 2);
	question->number = ++telling->number;
	question->settled = telling->noted;
	question->head = telling->is_last ? pair->rules.head : 0;
	question->terms.data = (uint8_t *)(uintptr_t)telling->terms.data;
	question->terms.len = telling->terms.size;
	telling->session = line_session(pair->line);
	telling->stage = TELLS_WAITS;
	if (telling_say(pair, telling->session, question))
		try_again(pair);
}

static void on_read(struct loop_job *job)
{
	struct pair *pair = container_of(job, struct pair, telling.reading);
	struct telling *telling = &pair->telling;
	bool is_late = !must_tell(pair) || telling->is_last != is_aside(&pair->rules);

	if (pair->is_stopping || telling->e || is_late) {
		try_again(pair);
		return;
	}
	if (!telling->is_last &&
	    ((telling->changes.is_all && telling->changes.bytes <= LAST_BYTES) ||
	     telling->rounds >= ROUNDS_MAX)) {
		end_question(telling);
		rules_told(&pair->rules);
		pair_decide(pair);
		return;
	}
	ask(pair);
}

/* --- what comes of it ------------------------------------------------------------------------- */

static enum err settle(struct apply *apply, void *context)
{
	const struct telling *telling = context;

	return fork_settle(apply, telling->fork, &telling->question);
}

static void on_settled(struct op *op)
{
	struct pair *pair = container_of(op, struct pair, telling.op);

	loop_post(pair->loop, &pair->telling.settled);
}

static void go_on_after(struct loop_task *task)
{
	struct pair *pair = container_of(task, struct pair, telling.settled);
	struct telling *telling = &pair->telling;

	telling->rounds++;
	if (telling->op.err) {
		try_again(pair);
		return;
	}
	telling->noted = telling->number;
	end_question(telling);
	telling_go_on(pair);
}

void telling_heed_answer(struct pair *pair, uint64_t session,
			 const Kedge__Stream__PairApart *answer)
{
	struct telling *telling = &pair->telling;

	if (telling->stage != TELLS_WAITS || session != telling->session ||
	    answer->number != telling->number)
		return;
	if (!answer->err && !ancestry_note_merge(pair, answer->merged_term, answer->merged_head))
		return;
	if (answer->err) {
		try_again(pair);
	} else if (telling->is_last) {
		log_info("pair: the other member has merged this member's split-brain writes",
			 LOG_INT("keys", (int64_t)telling->changes.count));
		end_question(telling);
		telling->is_told = true;
		pair_set_aside(pair);
	} else {
		telling->settled.fn = go_on_after;
		telling->op = (struct op){.kind = OP_APPLY, .on_done = on_settled};
		telling->op.in.apply.fn = settle;
		telling->op.in.apply.context = telling;
		telling->stage = TELLS_SETTLES;
		if (store_submit(pair->store, &telling->op))
			try_again(pair);
	}
}

/* --- when it is over -------------------------------------------------------------------------- */

/* The next time apart may have begun since this was asked for. */
static enum err clean(struct apply *apply, void *context)
{
	struct pair *pair = context;
	enum err e;

	if (atomic_load(&pair->fork.since))
		return ERR_OK;
	e = apply_delete_state(apply, TOLD_NAME);
	return e ? e : fork_clean(apply, &pair->telling.must_clean);
}

static void go_on_cleaning(struct loop_task *task)
{
	struct pair *pair = container_of(task, struct pair, telling.settled);

	pair->telling.stage = TELLS_NOTHING;
	telling_go_on(pair);
}

static void clean_up(struct pair *pair)
{
	struct telling *telling = &pair->telling;

	telling->must_clean = false;
	telling->settled.fn = go_on_cleaning;
	telling->op = (struct op){.kind = OP_APPLY, .on_done = on_settled};
	telling->op.in.apply.fn = clean;
	telling->op.in.apply.context = pair;
	if (!store_submit(pair->store, &telling->op))
		telling->stage = TELLS_CLEANS;
}

/* --- all -------------------------------------------------------------------------------------- */

void telling_go_on(struct pair *pair)
{
	struct telling *telling = &pair->telling;

	if (telling->stage == TELLS_WAITS && telling->session != line_session(pair->line))
		end_question(telling); /* nobody answers it any more */
	if (telling->stage != TELLS_NOTHING || telling->again.loop || pair->is_stopping ||
	    pair->is_fatal)
		return;
	telling->must_clean |= pair->rules.facts.unsure || pair->heeding.question;
	if (!must_tell(pair)) {
		telling->rounds = 0;
		telling->is_told &= pair->rules.facts.apart;
		if (telling->must_clean && pair->rules.role == PAIR_LEADS)
			clean_up(pair);
		return;
	}
	telling->is_last = is_aside(&pair->rules);
	telling->fork = pair->rules.facts.fork;
	telling->stage = TELLS_READS;
	arena_init(&telling->arena, SIZE_MAX);
	telling->reading.work = read_changes;
	telling->reading.done = on_read;
	if (loop_offload(pair->loop, &telling->reading))
		try_again(pair);
}

void telling_stop(struct pair *pair)
{
	struct telling *telling = &pair->telling;

	loop_timer_stop(&telling->again);
	if (telling->stage == TELLS_WAITS)
		end_question(telling);
}

void telling_free(struct telling *telling)
{
	arena_fini(&telling->arena);
	store_reader_free(telling->reader);
}
