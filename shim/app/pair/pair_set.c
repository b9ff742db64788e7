/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/pair/pair_set.h"

#include "shim/base/exit.h"
#include "shim/base/list.h"
#include "shim/pair/membership/membership.h"
#include "shim/pair/membership/reconfigure.h"
#include "shim/pair/pair.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define IN_EFFECT "The change is in effect on both members."

struct set_call {
	struct reconfigure_request request;
	struct loop_task answer;
	struct loop *loop;
	struct answer_to to;
	struct buffer invitation;
	char error[2 * PAIR_PROBLEM_BYTES];
};

static void free_call(struct set_call *call)
{
	buffer_fini(&call->invitation);
	explicit_bzero(call, sizeof(*call));
	free(call);
}

static void answer(struct loop_task *task)
{
	struct set_call *call = container_of(task, struct set_call, answer);

	if (call->error[0])
		answer_error(&call->to, EXIT_FAILED, call->error);
	else if (call->request.is_dry_run && call->to.form == OUT_JSON)
		control_answer(call->to.call, EXIT_OK, BYTES_LITERAL("{\"dry-run\":true}\n"));
	else if (call->request.is_dry_run)
		answer_say(&call->to, "text",
			   "Dry run: the key of the other member would be revoked, so writes that "
			   "only that member has could no longer be merged. Nothing was changed.");
	else if (call->request.is_local)
		answer_say(&call->to, "text",
			   "The change is in effect on this member, and the other member learns it "
			   "when they are connected. If both have new addresses, run this command "
			   "there too, with --peer-address.");
	else if (!call->request.invitation && call->request.policy)
		answer_say(&call->to, "text",
			   call->request.policy == POLICY_AVAILABLE
				   ? IN_EFFECT " " POLICY_AVAILABLE_COST
				   : IN_EFFECT " " POLICY_SAFE_COST);
	else if (!call->request.invitation && !strcmp(call->request.witness, PAIR_NO_WITNESS))
		answer_say(&call->to, "text",
			   IN_EFFECT " Without a witness, only the first"
				     " member continues by itself when the other one fails.");
	else if (!call->request.invitation)
		answer_say(&call->to, "text", IN_EFFECT);
	else if (buffer_append(&call->invitation, BYTES_LITERAL("\0")))
		answer_say(&call->to, "token", (const char *)buffer_bytes(&call->invitation).data);
	else
		answer_error(&call->to, EXIT_FAILED, "out of memory");
	free_call(call);
}

static void on_done(struct reconfigure_request *request, const char *error)
{
	struct set_call *call = container_of(request, struct set_call, request);

	snprintf(call->error, sizeof(call->error), "%s", error ? error : "");
	loop_post(call->loop, &call->answer);
}

static enum pair_policy policy_of(const char *text)
{
	if (text && !strcmp(text, "safe"))
		return POLICY_SAFE;
	return text && !strcmp(text, "available") ? POLICY_AVAILABLE : POLICY_UNSPECIFIED;
}

/* Returns what is wrong with this combination of flags, or NULL. */
static const char *check_flags(const struct control_request *given, bool replaces)
{
	const char *witness = given->witness;

	if (!replaces && !witness && !given->addresses && !given->peer_addresses && !given->policy)
		return "`kedge pair set` requires --witness, --policy, --address or --peer-address";
	if (given->policy && !policy_of(given->policy))
		return "--policy must be safe or available";
	if (given->addresses && !given->addresses[0])
		return "--address requires IP:PORT";
	if (witness && (!witness[0] || strlen(witness) >= PAIR_ADDRESS_BYTES))
		return "--witness requires HOST:PORT of at most 127 characters, hub or none";
	if (given->witness_token &&
	    (!witness || !strcmp(witness, PAIR_HUB) || !strcmp(witness, PAIR_NO_WITNESS)))
		return PAIR_TOKEN_NEEDS_WITNESS;
	if (given->witness_token && strlen(given->witness_token) >= WITNESS_TOKEN_BYTES)
		return "the witness token is too long";
	return NULL;
}

/* Returns NULL, or what is wrong with the flags. */
static const char *prepare(const struct control_request *given, struct set_call *call)
{
	struct reconfigure_request *request = &call->request;
	bool replaces = strcmp(given->type->name, "pair set") != 0;

	if (!addresses_parse(given->addresses, &request->addresses, call->error))
		return call->error;
	if (given->peer_addresses &&
	    (!given->peer_addresses[0] ||
	     !addresses_parse(given->peer_addresses, &request->peer_addresses, call->error)))
		return PEER_ADDRESS_USAGE;
	request->policy = policy_of(given->policy);
	request->is_dry_run = !strcmp(given->type->name, "pair replace-preview");
	request->invitation = replaces ? &call->invitation : NULL;
	snprintf(request->witness, sizeof(request->witness), "%s",
		 given->witness ? given->witness : "");
	snprintf(request->witness_token, sizeof(request->witness_token), "%s",
		 given->witness_token ? given->witness_token : "");
	return check_flags(given, replaces);
}

void pair_set_answer(struct program *program, const struct control_request *request)
{
	struct set_call *call = calloc(1, sizeof(*call));
	const char *problem;

	if (!call) {
		answer_error(&request->to, EXIT_FAILED, "out of memory");
		return;
	}
	problem = prepare(request, call);
	if (problem) {
		answer_error(&request->to, EXIT_USAGE, problem);
		free_call(call);
		return;
	}
	call->invitation = BUFFER_INIT(INVITATION_BYTES_MAX + 1);
	call->request.done = on_done;
	call->answer.fn = answer;
	call->loop = program_control_loop(program);
	call->to = request->to;
	pair_reconfigure(program->pair, &call->request);
}

void pair_set_answer_check(struct program *program, const struct control_request *request)
{
	verifier_request(program->verifier);
	answer_say(&request->to, "result", "The server checks its database.");
}
