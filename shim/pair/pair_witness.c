/* SPDX-License-Identifier: Apache-2.0 */
/* pair_witness.c - the conductor's questions to the witness: one at a time, and a look now and
 * then, so that it is known before it is needed whether it answers, and whether it knows the pair.
 */
#include "shim/base/clock.h"
#include "shim/base/list.h"
#include "shim/base/log.h"
#include "shim/pair/reconfigure_internal.h"

#include <openssl/rand.h>
#include <stdio.h>
#include <string.h>

#define LOOK_MS 10000 /* a vote that a clone has used blocks failover for at most this long */
#define LOOK_HUB_MS 30000 /* a hub is the witness of many sites */
#define LOOK_FIRST_MS 3000
#define CHANGE_PENDING \
	"this member cannot fail over: it lost contact with the other member during `kedge pair" \
	" set`, and does not know which witness is in effect. Start the other member. If that" \
	" member is off for good, run `kedge pair promote`"

/* 0: it cannot be noted. */
static uint64_t asker_of(struct pair *pair, uint64_t turn)
{
	struct pair_box *box = &pair->state.box;
	char problem[PAIR_PROBLEM_BYTES] = "";
	uint64_t asker = 0;

	if (box->asked_turn == turn && box->asker)
		return box->asker;
	if (RAND_bytes((uint8_t *)&asker, sizeof(asker)) != 1)
		return 0;
	box->asked_turn = turn;
	box->asker = asker | 1;
	if (!pair_state_write(&pair->state, problem))
		return box->asker;
	log_error("cannot request a vote: the state of the pair cannot be written",
		  LOG_STRING("error", problem));
	box->asker = 0;
	return 0;
}

static void ask(struct pair *pair, enum question_kind kind, uint64_t run)
{
	struct question question = {
		.kind = kind,
		.box = pair->state.box.box,
		.turn = pair->rules.facts.turn,
		.run = run,
	};

	memcpy(question.pair, pair->state.box.pair, PAIR_ID_BYTES);
	memcpy(question.credential, pair->state.box.witness_credential, PAIR_CREDENTIAL_BYTES);
	if (kind == QUESTION_ASK) {
		question.asker = asker_of(pair, question.turn);
		if (!question.asker) {
			rules_witness(&pair->rules, WITNESS_SILENT, question.turn + 1);
			return;
		}
	}
	if (witness_caller_ask(pair->caller, &question))
		return;
	/* Another one is under way, which has an end. */
	pair->wants_to_ask |= kind == QUESTION_ASK;
	pair->wants_to_teach |= kind == QUESTION_TEACH && run;
	pair->wants_to_look |= kind != QUESTION_ASK && !run;
}

static void note(struct pair *pair, bool answered, const char *problem)
{
	pthread_mutex_lock(&pair->lock);
	if (answered)
		pair->status.witness_ms = clock_now_ns(&clock_system) / NS_PER_MS;
	snprintf(pair->status.witness_problem, sizeof(pair->status.witness_problem), "%s", problem);
	pthread_mutex_unlock(&pair->lock);
}

static enum witness_answer meaning_of(const struct reply *reply)
{
	return reply && reply->kind == REPLY_YES  ? WITNESS_YES
	       : reply && reply->kind == REPLY_NO ? WITNESS_NO
						  : WITNESS_SILENT;
}

/* One that was started anew since it said "unknown" is asked again: it may have said yes. */
static void learn_of_it(struct pair *pair, const struct reply *reply)
{
	pair->witness_run = reply->run;
	rules_witness_is_new(&pair->rules);
}

/* The witness's epoch never goes down, unless the witness was restored from a backup. */
static void note_epoch(struct pair *pair, const struct reply *reply)
{
	struct pair_history *history = &pair->state.box.history;
	bool went_back = reply->kind != REPLY_UNKNOWN && reply->turn < history->witness_epoch;

	if (reply->kind == REPLY_REFUSED)
		return;
	history->witness_epoch = reply->kind == REPLY_UNKNOWN ? 0 : reply->turn;
	rules_witness_knows(&pair->rules, history->witness_epoch);
	if (!went_back)
		return;
	log_error("pair: the witness reports an earlier epoch than before: it was restored from a"
		  " backup",
		  LOG_INT("turn", (int64_t)reply->turn));
	pair_raise_incident(pair, INCIDENT_WITNESS_RESTORED);
	pair->wants_to_look = true;
}

static void on_answer(void *context, const struct question *question, const struct reply *reply,
		      const char *problem)
{
	struct pair *pair = context;
	bool is_unknown = reply && reply->kind == REPLY_UNKNOWN;

	if (reply && !is_unknown && reply->turn > pair->witness_turn)
		pair->witness_turn = reply->turn;

	if (reply)
		note_epoch(pair, reply);
	if (is_unknown && !reply->text[0])
		problem = "the pair is not registered at the witness yet";
	note(pair, reply, reply && reply->text[0] ? reply->text : problem);
	if (question->kind == QUESTION_ASK && pair->state.box.is_change_pending)
		rules_witness(&pair->rules, WITNESS_SILENT, question->turn + 1);
	else if (question->kind == QUESTION_ASK)
		rules_witness(&pair->rules, meaning_of(reply), question->turn + 1);
	else if (question->kind == QUESTION_LOOK)
		rules_looked(&pair->rules, reply && !is_unknown);
	if (is_unknown)
		learn_of_it(pair, reply);
	/* A vote requested after the members have reconnected would block the next failover. */
	pair->wants_to_ask &= pair->rules.role == PAIR_WAITS && !pair->rules.linked;
	if (pair->wants_to_ask) {
		pair->wants_to_ask = false;
		pair_witness_ask(pair);
	} else if (pair->wants_to_teach) {
		pair->wants_to_teach = false;
		ask(pair, QUESTION_TEACH, pair->witness_run);
	} else if (pair->wants_to_look) {
		pair->wants_to_look = false;
		pair_witness_look(pair);
	}
	pair_decide(pair);
}

void pair_witness_ask(struct pair *pair)
{
	bool is_pending = pair->state.box.is_change_pending;

	if (is_pending)
		pair_say_problem(pair, CHANGE_PENDING);
	if (is_pending || line_is_taken(pair->line)) /* the other box is there, and has a box */
		rules_witness(&pair->rules, WITNESS_SILENT, pair->rules.facts.turn + 1);
	else if (pair->caller)
		ask(pair, QUESTION_ASK, 0);
	else /* the first box always goes on, the second never by itself */
		rules_witness(&pair->rules,
			      pair->state.box.box || rules_must_listen(&pair->rules)
				      ? WITNESS_SILENT
				      : WITNESS_YES,
			      pair->rules.facts.turn + 1);
}

/* A leader reports each new epoch, so that the witness can expose a member that is restored to an
 * earlier one.  Without a run, the report cannot register a pair that the witness has forgotten. */
void pair_witness_look(struct pair *pair)
{
	const struct rules *rules = &pair->rules;
	bool must_report = (rules->role == PAIR_ALONE || rules->role == PAIR_LEADS) &&
			   !rules->facts.unsure && rules->witness_turn < rules->facts.turn;

	if (pair->caller)
		ask(pair, must_report ? QUESTION_TEACH : QUESTION_LOOK, 0);
	else
		rules_looked(&pair->rules, false);
}

void pair_witness_teach(struct pair *pair)
{
	if (pair->caller)
		ask(pair, QUESTION_TEACH, pair->witness_run);
}

static void on_look(struct loop_timer *timer)
{
	struct pair *pair = container_of(timer, struct pair, look);

	pair_witness_look(pair);
}

void pair_witness_locate(const struct pair *pair, const struct witness_setting *setting,
			 struct witness_at *ret_at)
{
	*ret_at = (struct witness_at){0};
	memcpy(ret_at->address, setting->address, sizeof(ret_at->address));
	memcpy(ret_at->key, setting->key, sizeof(ret_at->key));
	if (!strcmp(ret_at->address, PAIR_HUB)) {
		ret_at->way = pair->hooks.ask_hub;
		ret_at->way_context = pair->hooks.context;
	}
}

static enum err start(struct pair *pair, uint64_t first_look_ms)
{
	struct witness_setting setting = witness_setting_of(&pair->state.box);
	struct witness_at at;
	enum err e;

	if (!setting.address[0])
		return ERR_OK;
	pair_witness_locate(pair, &setting, &at);
	e = witness_caller_new(pair->loop, &at, on_answer, pair, &pair->caller);
	if (e)
		return e;
	pair->look.fn = on_look;
	loop_timer_start(pair->loop, &pair->look, first_look_ms, at.way ? LOOK_HUB_MS : LOOK_MS);
	return ERR_OK;
}

enum err pair_witness_start(struct pair *pair)
{
	return start(pair, LOOK_FIRST_MS);
}

/* No answer of the former witness arrives after this. */
enum err pair_witness_restart(struct pair *pair)
{
	pair_witness_stop(pair);
	pair->witness_run = pair->witness_turn = pair->state.box.history.witness_epoch = 0;
	rules_witness_knows(&pair->rules, 0);
	pair->wants_to_ask = pair->wants_to_teach = false;
	pthread_mutex_lock(&pair->lock);
	pair->status.witness_ms = 0;
	pair->status.witness_problem[0] = 0;
	pthread_mutex_unlock(&pair->lock);
	return start(pair, 0);
}

void pair_witness_stop(struct pair *pair)
{
	loop_timer_stop(&pair->look);
	witness_caller_free(pair->caller);
	pair->caller = NULL;
}
