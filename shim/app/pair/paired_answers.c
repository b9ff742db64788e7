/* SPDX-License-Identifier: Apache-2.0 */
/* paired_answers.c - the server side of `kedge pair`.  A request goes to the pair's thread, and its
 * result returns to the thread of the control socket. */
#include "shim/app/pair/lost_site.h"
#include "shim/app/pair/paired.h"
#include "shim/app/pair/paired_conditions.h"
#include "shim/app/pair/paired_report.h"
#include "shim/app/runtime/origin.h"
#include "shim/base/exit.h"
#include "shim/base/list.h"
#include "shim/pair/pair.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DRY_RUN "Dry run: nothing was changed. "

struct pair_call {
	struct pair_request request;
	struct loop_task answer;
	struct program *program;
	struct answer_to to;
	const char *refusal;
	bool is_dry_run;
	bool recovers; /* the pair only checks the promotion, and lost_site.h performs it */
};

/* --- answers ---------------------------------------------------------------------------------- */

static void put_promotion(const struct pair_call *call, struct out *out)
{
	const struct pair_request *request = &call->request;
	char risk[CONDITION_TEXT_BYTES];

	pair_promotion_risk(&request->before, risk);
	out_format(out, "text", "%s%s\nWhat may be lost: %s",
		   call->is_dry_run ? DRY_RUN "This member would become the leader."
		   : call->recovers ? "This member restarts and becomes the leader."
				    : "This member was promoted and is now the leader.",
		   call->recovers ? " Its database is empty, so clients wait until the site has "
				    "recovered from its hub."
				  : "",
		   risk);
	if (call->to.form == OUT_TEXT)
		return;
	out_truth(out, "behind", request->before.is_behind);
	out_number(out, "revision", request->before.stream.head);
	out_format(out, "may-lose", "%s", risk);
}

static void put_switchover(const struct pair_call *call, struct out *out)
{
	const char *leader = call->request.before.role == PAIR_FOLLOWER ? "This" : "The other";
	char warning[IDENTITY_ERROR_BYTES];

	if (identity_sync_describe_error(call->program->identity, warning))
		out_bytes(out, "warning", bytes_of_string(warning));
	if (call->request.is_dry_run)
		out_format(out, "text",
			   DRY_RUN "%s member would become the leader. No write would be lost.",
			   leader);
	else
		out_format(out, "text",
			   "The switchover has started. %s member becomes the leader; `kedge pair"
			   " status` shows when it has.",
			   leader);
}

static void put_acknowledgement(const struct pair_call *call, struct out *out)
{
	const struct pair_status *before = &call->request.before;
	bool is_connected = before->other.number;
	int count = __builtin_popcount(before->incidents) +
		    (is_connected ? __builtin_popcount(before->peer_incidents) : 0);

	out_format(out, "text", "Incidents acknowledged: %d. No file was deleted.%s", count,
		   is_connected ? ""
				: " The other member is disconnected and keeps its own incidents."
				  " Repeat this command when it has reconnected.");
	if (call->to.form == OUT_JSON)
		out_number(out, "acknowledged", count);
}

static void refuse(const struct pair_call *call)
{
	char risk[CONDITION_TEXT_BYTES], text[CONDITION_TEXT_BYTES + 256];

	if (call->refusal != pair_refusal_behind) {
		answer_error(&call->to, EXIT_FAILED, call->refusal);
		return;
	}
	pair_promotion_risk(&call->request.before, risk);
	snprintf(
		text, sizeof(text),
		"%s. %s Start the other member instead. To accept the loss, run `kedge pair promote"
		" --force`",
		call->refusal, risk);
	answer_error(&call->to, EXIT_FAILED, text);
}

static void send_result(const struct pair_call *call)
{
	const struct pair_request *request = &call->request;
	struct out out;

	out_init(&out);
	if (request->intent == INTENT_PROMOTE)
		put_promotion(call, &out);
	else if (request->intent == INTENT_SWITCHOVER)
		put_switchover(call, &out);
	else if (request->acknowledges)
		put_acknowledgement(call, &out);
	else
		paired_report(call->program, &request->status, call->to.form, &out);
	if (request->intent && call->to.form == OUT_JSON)
		out_truth(&out, "dry-run", call->is_dry_run);
	answer_out(&call->to, EXIT_OK, &out);
}

static void answer(struct loop_task *task)
{
	struct pair_call *call = container_of(task, struct pair_call, answer);

	if (call->refusal)
		refuse(call);
	else
		send_result(call);
	if (call->recovers && !call->refusal && !call->is_dry_run)
		lost_site_recover(call->program);
	free(call);
}

static void on_done(struct pair_request *request, const char *refusal)
{
	struct pair_call *call = container_of(request, struct pair_call, request);

	call->refusal = refusal;
	loop_post(program_control_loop(call->program), &call->answer);
}

/* --- requests --------------------------------------------------------------------------------- */

static void ask_pair(struct program *program, const struct answer_to *to,
		     const struct pair_request *request)
{
	struct pair_call *call = calloc(1, sizeof(*call));

	if (!call) {
		answer_error(to, EXIT_FAILED, "out of memory");
		return;
	}
	call->request = *request;
	call->is_dry_run = request->is_dry_run;
	if (request->intent == INTENT_PROMOTE) {
		pair_get_status(program->pair, &call->request.before);
		call->recovers = lost_site_is_empty(program, &call->request.before);
		call->request.is_dry_run |= call->recovers;
	}
	call->request.done = on_done;
	call->answer.fn = answer;
	call->program = program;
	call->to = *to;
	pair_submit(program->pair, &call->request);
}

void paired_answer_status(struct program *program, const struct control_request *request)
{
	struct pair_call call = {.program = program, .to = request->to};

	if (stall_watch_ms(&program->stall_watch) < PAIR_STALLED_MS) {
		ask_pair(program, &request->to, &call.request);
		return;
	}
	/* The pair's thread may be the one that is stuck. */
	pair_get_status(program->pair, &call.request.status);
	send_result(&call);
}

void paired_answer_acknowledge(struct program *program, const struct control_request *request)
{
	ask_pair(program, &request->to, &(struct pair_request){.acknowledges = true});
}

void paired_answer_switchover(struct program *program, const struct control_request *request)
{
	ask_pair(program, &request->to,
		 &(struct pair_request){.intent = INTENT_SWITCHOVER,
					.is_dry_run = request->is_dry_run});
}

void paired_answer_promote(struct program *program, const struct control_request *request)
{
	bool is_forced = request->is_forced || !strcmp(request->type->name, "pair go-on");
	char problem[PROBLEM_BYTES];

	if (origin_check_store(program->config.data_dir, program->store, problem)) {
		answer_error(&request->to, EXIT_FAILED, problem);
		return;
	}
	ask_pair(program, &request->to,
		 &(struct pair_request){.intent = INTENT_PROMOTE,
					.needs_sync = !is_forced,
					.is_dry_run = request->is_dry_run});
}
