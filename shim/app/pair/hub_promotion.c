/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/pair/hub_promotion.h"

#include "shim/app/runtime/recorded_findings.h"
#include "shim/base/audit.h"
#include "shim/base/exit.h"
#include "shim/base/list.h"
#include "shim/base/log.h"
#include "shim/pair/promotion/verdict.h"
#include "shim/store/obstacle.h"
#include "sync/enrol/join.h"

#include <inttypes.h>
#include <openssl/rand.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PATIENCE_S 20 /* A peer that is starting too gets this long to connect. */
#define DECISION_STEP (UINT64_C(1) << 32) /* larger than any drift of state_number */

struct hub_promotion {
	char site[ENROL_NAME_BYTES_MAX + 1]; /* "": the pair has no hub */
	atomic_uint waited_s;
	_Atomic uint64_t nonce;
	bool is_busy; /* with a request; belongs to the control socket's loop */

	pthread_mutex_t lock; /* guards `last`, which only the control socket's loop writes */
	struct promotion_outcome {
		char id[PROMOTION_ID_BYTES]; /* "": there was no request */
		enum promotion_verdict verdict;
	} last;
};

/* It passes from the control socket's loop to a pool thread, to the pair's loop, and back. */
struct promotion_call {
	struct loop_job probe;
	struct pair_request request;
	struct loop_task finish;
	struct program *program;
	struct answer_to to;
	char state[PROMOTION_ID_BYTES];
	char user[AUDIT_USER_BYTES];
	json_int_t deadline_s;
	struct pair_presence presence;
	struct promotion_outcome outcome;
};

enum err hub_promotion_new(const char *data_dir, struct hub_promotion **ret_promotion)
{
	struct hub_promotion *promotion = calloc(1, sizeof(*promotion));
	char problem[ENROL_PROBLEM_BYTES];
	struct enrol_identity identity = {0};
	struct enrol_self *self = NULL;
	uint64_t nonce;

	if (!promotion || RAND_bytes((uint8_t *)&nonce, sizeof(nonce)) != 1) {
		free(promotion);
		return fault(ERR_NOMEM, "the promotion from the hub");
	}
	if (!enrol_self_open(data_dir, &self, problem) && self)
		enrol_self_identity(self, &identity);
	enrol_self_close(self);
	memcpy(promotion->site, identity.name, sizeof(promotion->site));
	atomic_init(&promotion->nonce, nonce);
	pthread_mutex_init(&promotion->lock, NULL);
	*ret_promotion = promotion;
	return ERR_OK;
}

void hub_promotion_free(struct hub_promotion *promotion)
{
	if (promotion)
		pthread_mutex_destroy(&promotion->lock);
	free(promotion);
}

/* --- the member's state ----------------------------------------------------------------------- */

/* A member whose peer leads may wait for other reasons, but its site is not down. */
static bool is_leaderless(const struct pair_status *status)
{
	return promotion_is_awaited(status) && status->other.role == PAIR_WAITING;
}

void hub_promotion_tick(struct program *program)
{
	struct pair_status status;

	pair_get_status(program->pair, &status);
	if (is_leaderless(&status))
		atomic_fetch_add(&program->promotion->waited_s, 1);
	else
		atomic_store(&program->promotion->waited_s, 0);
}

static void name_state(const struct program *program, const struct pair_status *status,
		       char ret_state[PROMOTION_ID_BYTES])
{
	snprintf(ret_state, PROMOTION_ID_BYTES, "%016" PRIx64,
		 atomic_load(&program->promotion->nonce) + status->state_number);
}

/* Without a call, the verdict is a prediction. */
static enum promotion_verdict judge(const struct program *program, const struct pair_status *status,
				    const struct promotion_call *call)
{
	char state[PROMOTION_ID_BYTES];
	struct store_obstacle obstacle;
	struct store_stats stats;
	struct promotion_facts facts = {
		.status = *status,
		.is_allowed = program->config.sync_hub_promotion,
		.is_damaged = verifier_state(program->verifier).is_damaged ||
			      store_alarms(program->store) & 1U << ALARM_CORRUPT,
		.cannot_write = stall_watch_ms(&program->stall_watch) >= TRANSPORT_STALLED_MS ||
				store_refuses(program->store, &obstacle),
	};

	store_stats(program->store, &stats);
	facts.is_empty = !stats.key_count;
	if (call) {
		name_state(program, status, state);
		facts.has_state_changed = strcmp(state, call->state) != 0;
		facts.is_expired = recorded_findings_now_s() >= call->deadline_s;
		facts.presence = call->presence;
	}
	return promotion_judge(&facts);
}

static void put_member(const struct program *program, const struct pair_status *status,
		       struct out *out)
{
	out_format(out, "pair", "%016" PRIx64, pair_number(program->pair));
	out_format(out, "member", "%s", status->member ? "second" : "first");
	out_number(out, "epoch", (int64_t)status->facts.epoch);
}

static void put_outcome(const struct promotion_outcome *outcome, struct out *out)
{
	out_format(out, "id", "%s", outcome->id);
	out_format(out, "verdict", "%s", promotion_verdict_name(outcome->verdict));
}

void hub_promotion_put(const struct program *program, const struct pair_status *status,
		       struct out *out)
{
	struct hub_promotion *promotion = program->promotion;
	bool reports_epoch = program->config.sync_hub_promotion && status->role != PAIR_WAITING;
	char state[PROMOTION_ID_BYTES];
	struct promotion_outcome last;

	if (!promotion->site[0])
		return;
	if (is_leaderless(status) && atomic_load(&promotion->waited_s) >= PATIENCE_S) {
		name_state(program, status, state);
		out_begin(out, "waiting");
		put_member(program, status, out);
		out_number(out, "revision", status->stream.head);
		out_format(out, "state", "%s", state);
		out_format(out, "verdict", "%s",
			   promotion_verdict_name(judge(program, status, NULL)));
		out_end(out);
	}
	pthread_mutex_lock(&promotion->lock);
	last = promotion->last;
	pthread_mutex_unlock(&promotion->lock);
	if (!reports_epoch && !last.id[0])
		return;
	out_begin(out, "promotion");
	if (reports_epoch)
		put_member(program, status, out);
	if (last.id[0])
		put_outcome(&last, out);
	out_end(out);
}

void hub_promotion_advise(const struct program *program, const struct pair_status *status,
			  char ret_advice[PROMOTION_ADVICE_BYTES])
{
	enum promotion_verdict verdict;

	ret_advice[0] = 0;
	if (!program->promotion->site[0] || !promotion_is_awaited(status) || status->is_connected)
		return;
	verdict = judge(program, status, NULL);
	if (verdict == PROMOTION_GRANTED)
		snprintf(ret_advice, PROMOTION_ADVICE_BYTES,
			 " At the hub, use `kedge pair promote --site %s` instead.",
			 program->promotion->site);
	else
		snprintf(ret_advice, PROMOTION_ADVICE_BYTES,
			 " The hub cannot promote this member: %s.",
			 promotion_verdict_explain(promotion_verdict_name(verdict)));
}

/* --- the hub's request ------------------------------------------------------------------------ */

static void audit(const struct promotion_call *call, const char *verb)
{
	enum promotion_verdict verdict = call->outcome.verdict;
	char detail[256];

	snprintf(detail, sizeof(detail), "ID %s, state %s, requested at the hub by %s",
		 call->outcome.id, call->state, call->user);
	audit_put(&(struct audit_entry){
		.verb = verb,
		.object = bytes_of_string(call->program->promotion->site),
		.user = "hub",
		.result = verdict == PROMOTION_GRANTED ? NULL : promotion_verdict_name(verdict),
		.detail = detail,
		.revision = call->request.before.stream.head,
	});
}

static void send_outcome(const struct answer_to *to, const struct promotion_outcome *outcome)
{
	struct out out;

	out_init(&out);
	put_outcome(outcome, &out);
	answer_out(to, outcome->verdict == PROMOTION_GRANTED ? EXIT_OK : EXIT_FAILED, &out);
}

static void finish(struct loop_task *task)
{
	struct promotion_call *call = container_of(task, struct promotion_call, finish);
	struct hub_promotion *promotion = call->program->promotion;

	pthread_mutex_lock(&promotion->lock);
	promotion->last = call->outcome;
	pthread_mutex_unlock(&promotion->lock);
	atomic_fetch_add(&promotion->nonce, DECISION_STEP);
	promotion->is_busy = false;
	audit(call, "hub promote");
	send_outcome(&call->to, &call->outcome);
	free(call);
}

static const char *check(struct pair_request *request)
{
	struct promotion_call *call = container_of(request, struct promotion_call, request);
	enum promotion_verdict verdict = judge(call->program, &request->before, call);

	call->outcome.verdict = verdict;
	return verdict == PROMOTION_GRANTED ? NULL : promotion_verdict_name(verdict);
}

static void on_decided(struct pair_request *request, const char *refusal)
{
	struct promotion_call *call = container_of(request, struct promotion_call, request);
	bool leads =
		!refusal && request->status.role == PAIR_DEGRADED && !request->status.is_leaving;

	if (call->outcome.verdict == PROMOTION_GRANTED && !leads)
		call->outcome.verdict = PROMOTION_OUT_OF_SERVICE;
	loop_post(program_control_loop(call->program), &call->finish);
}

static void probe(struct loop_job *job)
{
	struct promotion_call *call = container_of(job, struct promotion_call, probe);
	const struct pair_status *status = &call->request.before;

	call->presence =
		presence_probe(status->peer_addresses, call->program->config.pair_virtual_ip);
}

static void on_probed(struct loop_job *job)
{
	struct promotion_call *call = container_of(job, struct promotion_call, probe);

	call->request.intent = INTENT_PROMOTE;
	call->request.check = check;
	call->request.done = on_decided;
	pair_submit(call->program->pair, &call->request);
}

/* The receipt has its own audit entry, because a crash can prevent the entry for the outcome. */
static void begin(struct promotion_call *call)
{
	struct program *program = call->program;

	program->promotion->is_busy = true;
	call->probe.work = probe;
	call->probe.done = on_probed;
	call->finish.fn = finish;
	pair_get_status(program->pair, &call->request.before);
	audit(call, "hub promote request");
	if (!check(&call->request)) {
		if (!loop_offload(program_control_loop(program), &call->probe))
			return;
		call->outcome.verdict = PROMOTION_CANNOT_CHECK;
	}
	finish(&call->finish);
}

static bool parse(const char *text, struct promotion_call *call)
{
	json_t *json = json_loads(text, 0, NULL);
	const char *id, *state, *user;
	bool is_valid = !json_unpack(json, "{ss ss ss sI}", "id", &id, "state", &state, "user",
				     &user, "deadline-s", &call->deadline_s) &&
			promotion_is_id(id) && promotion_is_id(state);

	if (is_valid) {
		memcpy(call->outcome.id, id, PROMOTION_ID_BYTES);
		memcpy(call->state, state, PROMOTION_ID_BYTES);
		snprintf(call->user, sizeof(call->user), "%s", user);
	}
	json_decref(json);
	return is_valid;
}

void hub_promotion_answer(struct program *program, const struct control_request *request)
{
	struct promotion_call *call = calloc(1, sizeof(*call));
	const struct hub_promotion *promotion = program->promotion;

	if (!call) {
		answer_error(&request->to, EXIT_FAILED, "out of memory");
	} else if (!parse(request->argument, call)) {
		answer_error(&request->to, EXIT_USAGE,
			     "the hub's request for a promotion is malformed");
	} else if (promotion->is_busy) {
		answer_error(&request->to, EXIT_FAILED, "a promotion from the hub is in progress");
	} else if (!strcmp(call->outcome.id, promotion->last.id)) {
		send_outcome(&request->to, &promotion->last);
	} else {
		call->program = program;
		call->to = request->to;
		begin(call);
		return;
	}
	free(call);
}
