/* SPDX-License-Identifier: Apache-2.0 */
/* reconfigure.c - the coordinator of `kedge pair set`. */
#include "shim/pair/reconfigure.h"

#include "shim/base/list.h"
#include "shim/pair/membership.h"
#include "shim/pair/reach.h"
#include "shim/pair/reconfigure_internal.h"
#include "shim/pair/replace.h"

#include <openssl/rand.h>
#include <stdio.h>
#include <string.h>

#define STAGE_MS 10000 /* a probe may wait a second each for several addresses */
#define NOT_IN_SYNC                                                                                \
	"both members must be connected and in sync. Check `kedge pair status` and try again"
#define UNCONFIRMED                                                                                \
	"the change is in effect on this member, but the other member has not confirmed it. That"  \
	" member applies it when it reconnects, and cannot fail over until then. Check `kedge"     \
	" pair status`"

/* --- the end ---------------------------------------------------------------------------------- */

static void finish(struct pair *pair, const char *error)
{
	struct reconfigure *state = &pair->reconfigure;
	struct reconfigure_request *request = state->request;

	loop_timer_stop(&state->timeout);
	state->stage = RECONFIGURE_IDLE;
	state->request = NULL;
	state->own.id = 0;
	request->done(request, error);
}

static void close_unused_listeners(struct pair *pair)
{
	const char *list[LINE_ADDRESSES_MAX + 1];
	char problem[LINE_PROBLEM_BYTES];

	addresses_list(pair->state.box.listen, list);
	reach_set_listen(pair->line, list, problem); /* they are all open, so it cannot fail */
}

/* Before the commit: nothing changes. */
static void give_up(struct pair *pair, const char *prefix, const char *cause)
{
	enum reconfigure_stage stage = pair->reconfigure.stage;
	char error[2 * PAIR_PROBLEM_BYTES];

	snprintf(error, sizeof(error), "cannot change the pair: %s%s", prefix, cause);
	close_unused_listeners(pair);
	finish(pair, error);
	if (stage >= RECONFIGURE_PROPOSED)
		settings_send(pair, 0, "");
}

static void interrupt(struct pair *pair, const char *cause)
{
	enum reconfigure_stage stage = pair->reconfigure.stage;

	if (stage == RECONFIGURE_COMMITTED)
		finish(pair, UNCONFIRMED);
	else if (stage == RECONFIGURE_RELEASING)
		finish(pair, NULL);
	else if (stage != RECONFIGURE_IDLE)
		give_up(pair, "", cause);
}

static void on_timeout(struct loop_timer *timer)
{
	struct pair *pair = container_of(timer, struct pair, reconfigure.timeout);

	interrupt(pair,
		  pair->reconfigure.stage == RECONFIGURE_PROPOSED
			  ? "the other member did not answer. If it runs kedge 0.3.0, upgrade it"
			    " first"
			  : "the witness did not answer in time. Check its address");
}

static void enter(struct pair *pair, enum reconfigure_stage stage)
{
	pair->reconfigure.stage = stage;
	pair->reconfigure.timeout.fn = on_timeout;
	loop_timer_start(pair->loop, &pair->reconfigure.timeout, STAGE_MS, 0);
}

static void ask(struct pair *pair, const struct witness_setting *witness, enum question_kind kind,
		probe_done_fn *done)
{
	const struct reconfigure *state = &pair->reconfigure;
	struct probe probe = {
		.id = state->own.id,
		.question = {.kind = kind, .turn = state->own.epoch, .run = state->witness_run},
		.done = done,
	};

	memcpy(probe.question.credential, witness->credential, PAIR_CREDENTIAL_BYTES);
	pair_witness_locate(pair, witness, &probe.witness);
	probe_start(pair, &probe);
}

/* --- phase two -------------------------------------------------------------------------------- */

static void on_released(struct pair *pair, const struct probe *probe)
{
	if (probe->id == pair->reconfigure.own.id)
		finish(pair, NULL); /* the old witness may well be gone */
}

/* Then an old image of a member gets no vote from the old witness. */
static void release_former_witness(struct pair *pair)
{
	const struct reconfigure *state = &pair->reconfigure;
	const struct witness_setting *former = &state->former, *now = &state->own.witness;

	if (!state->own.changes_witness || !former->address[0] ||
	    !strcmp(former->address, now->address) ||
	    (strcmp(former->address, PAIR_HUB) != 0 &&
	     !memcmp(former->key, now->key, sizeof(now->key)))) {
		finish(pair, NULL);
		return;
	}
	enter(pair, RECONFIGURE_RELEASING);
	ask(pair, former, QUESTION_FORGET, on_released);
}

static void commit(struct pair *pair)
{
	struct reconfigure *state = &pair->reconfigure;
	struct pair_box *box = &pair->state.box;

	if (!reconfigure_is_in_sync(pair, state->own.epoch)) {
		give_up(pair, "", NOT_IN_SYNC);
		return;
	}
	state->former = witness_setting_of(box);
	box->generation++;
	if (state->own.addresses.list[0][0])
		memcpy(box->listen, state->own.addresses.list, sizeof(box->listen));
	if (!reconfigure_store(pair,
			       state->own.changes_witness ? &state->own.witness : &state->former)) {
		finish(pair, "cannot store the change, so this member stops. See the log, and check"
			     " `kedge pair status` after the restart");
		return;
	}
	close_unused_listeners(pair);
	enter(pair, RECONFIGURE_COMMITTED);
	settings_send(pair, 0, "");
}

/* --- phase one -------------------------------------------------------------------------------- */

/* False: the probe is stale or has failed, and the caller does not continue. */
static bool check_answer(struct pair *pair, const struct probe *probe)
{
	const struct proposal *own = &pair->reconfigure.own;

	if (probe->id != own->id)
		return false;
	if (probe->error[0])
		give_up(pair, "", probe->error);
	else if (probe->reply.kind == REPLY_YES && probe->reply.turn > own->epoch)
		give_up(pair, "",
			"the witness has recorded a later epoch for this pair, and would refuse the"
			" next failover. Run `kedge pair switch` to start a new epoch, and try "
			"again");
	else
		return true;
	return false;
}

static void on_registered(struct pair *pair, const struct probe *probe)
{
	if (!check_answer(pair, probe))
		return;
	if (probe->reply.kind == REPLY_YES)
		commit(pair);
	else
		give_up(pair, "", "the witness restarted during the change. Try again");
}

void reconfigure_on_reply(struct pair *pair, const struct settings_message *message)
{
	const struct reconfigure *state = &pair->reconfigure;

	if (state->stage == RECONFIGURE_COMMITTED && !message->is_pending &&
	    message->generation == pair->state.box.generation) {
		release_former_witness(pair);
		return;
	}
	if (state->stage != RECONFIGURE_PROPOSED || message->answers != state->own.id)
		return;
	if (message->refusal[0] || !message->is_pending) {
		give_up(pair, "the other member refused: ", message->refusal);
	} else if (state->own.changes_witness && state->own.witness.address[0]) {
		enter(pair, RECONFIGURE_REGISTERING);
		ask(pair, &state->own.witness, QUESTION_TEACH, on_registered);
	} else {
		commit(pair);
	}
}

static void propose(struct pair *pair)
{
	enter(pair, RECONFIGURE_PROPOSED);
	settings_send(pair, 0, "");
}

static void on_queried(struct pair *pair, const struct probe *probe)
{
	struct reconfigure *state = &pair->reconfigure;
	const struct pair_box *box = &pair->state.box;
	struct witness_setting *witness = &state->own.witness;

	if (!check_answer(pair, probe))
		return;
	state->witness_run = probe->reply.run;
	memcpy(witness->key, probe->witness.key, sizeof(witness->key));
	if (!memcmp(witness->key, box->witness_key, sizeof(witness->key)))
		memcpy(witness->credential, box->witness_credential, sizeof(witness->credential));
	if (state->request->witness_token[0] &&
	    !witness_token_credential(state->request->witness_token, witness->key, box->pair,
				      witness->credential))
		give_up(pair, "", "out of memory");
	else
		propose(pair);
}

static bool listen_on_both(struct pair *pair, char problem[LINE_PROBLEM_BYTES])
{
	struct addresses both = pair->reconfigure.own.addresses;
	const char *list[LINE_ADDRESSES_MAX + 1];

	if (!addresses_add_all(&both, pair->state.box.listen)) {
		snprintf(problem, LINE_PROBLEM_BYTES,
			 "the old and new addresses together are more than %d. Change them in two"
			 " steps",
			 LINE_ADDRESSES_MAX);
		return false;
	}
	addresses_list(both.list, list);
	return !reach_set_listen(pair->line, list, problem);
}

static void begin(struct pair *pair, struct reconfigure_request *request)
{
	struct reconfigure *state = &pair->reconfigure;
	struct proposal *own = &state->own;
	char problem[LINE_PROBLEM_BYTES];

	state->request = request;
	*own = (struct proposal){.epoch = pair->rules.facts.turn,
				 .changes_witness = request->witness[0] != 0,
				 .addresses = request->addresses};
	if (strcmp(request->witness, PAIR_NO_WITNESS) != 0)
		snprintf(own->witness.address, sizeof(own->witness.address), "%s",
			 request->witness);
	enter(pair, RECONFIGURE_QUERYING);
	if (RAND_bytes((uint8_t *)&own->id, sizeof(own->id)) != 1 || !own->id)
		give_up(pair, "", "no random number is available");
	else if (!reconfigure_is_in_sync(pair, own->epoch))
		give_up(pair, "", NOT_IN_SYNC);
	else if (!listen_on_both(pair, problem))
		give_up(pair, "", problem);
	else if (own->witness.address[0])
		ask(pair, &own->witness, QUESTION_LOOK, on_queried);
	else
		propose(pair);
}

/* --- events ----------------------------------------------------------------------------------- */

static void on_request(struct loop_task *task)
{
	struct reconfigure_request *request = container_of(task, struct reconfigure_request, task);
	struct pair *pair = request->pair;

	if (pair->is_stopping || pair->is_fatal)
		request->done(request, "cannot change the pair: this member is stopping");
	else if (request->is_dry_run)
		request->done(request, replace_check(pair, &request->addresses));
	else if (request->invitation)
		request->done(request,
			      replace_member(pair, &request->addresses, request->invitation));
	else if (pair->reconfigure.stage != RECONFIGURE_IDLE || pair->reconfigure.other.id)
		request->done(request,
			      "cannot change the pair: another `kedge pair set` is running."
			      " Try again");
	else if (pair->state.box.is_change_pending)
		request->done(request, "cannot change the pair: " NOT_IN_SYNC);
	else
		begin(pair, request);
}

void reconfigure_submit(struct pair *pair, struct reconfigure_request *request)
{
	request->pair = pair;
	request->task.fn = on_request;
	loop_post(pair->loop, &request->task);
}

void reconfigure_on_session(struct pair *pair)
{
	const struct pair_box *box = &pair->state.box;

	pair->reconfigure.other.id = 0;
	interrupt(pair, "the connection between the members was interrupted. Try again");
	/* A pair that was never changed sends nothing, so a member of 0.3.0 has nothing to skip. */
	if (box->generation || box->is_change_pending)
		settings_send(pair, 0, "");
}

void reconfigure_stop(struct pair *pair)
{
	interrupt(pair, "this member is stopping");
}
