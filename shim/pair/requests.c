/* SPDX-License-Identifier: Apache-2.0 */
/* requests.c - executes an operator's request (struct pair_request) on the pair's loop. */
#include "shim/base/list.h"
#include "shim/pair/membership/replace.h"
#include "shim/pair/pair_internal.h"

const char pair_refusal_behind[] = "cannot promote this member: it is behind its peer";

static const char *apply_intent(struct ha_pair *pair, struct pair_request *request)
{
	struct election trial = pair->core.election;
	const char *refusal = request->check ? request->check(request) : NULL;

	if (!refusal)
		refusal = election_set_intent(&trial, request->intent);
	if (!refusal && request->needs_sync && election_is_behind(&pair->core.election))
		refusal = pair_refusal_behind;
	if (refusal || request->is_dry_run)
		return refusal;
	pair->disk.is_withdrawn = false;
	return election_set_intent(&pair->core.election, request->intent);
}

static void handle_request(struct loop_task *task)
{
	struct pair_request *request = container_of(task, struct pair_request, task);
	struct ha_pair *pair = request->pair;
	const char *refusal = NULL;

	core_publish_status(&pair->core);
	pair_get_status(pair, &request->before);
	if (request->token)
		refusal = replace_member(&pair->reconfigure, NULL, POLICY_UNSPECIFIED,
					 request->token);
	else if (request->acknowledges)
		pair_acknowledge(pair);
	else if (request->intent)
		refusal = apply_intent(pair, request);
	pair_decide(pair);
	pair_get_status(pair, &request->status);
	if (pair->core.transport)
		transport_state(pair->core.transport, &request->status.transport);
	pair_note_transport(pair, &request->status.transport);
	request->done(request, refusal);
}

void pair_submit(struct ha_pair *pair, struct pair_request *request)
{
	request->pair = pair;
	request->task.fn = handle_request;
	loop_post(pair->core.loop, &request->task);
}
