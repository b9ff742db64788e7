/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/inspect/inspect.h"

#include "sync/inspect/internal.h"

#include <stdio.h>
#include <stdlib.h>

static const struct inspect_action actions[] = {
	[QUESTION_CONFLICTS] = {"list conflicts", conflicts_list},
	[QUESTION_SHOW] = {"show", conflicts_show},
	[QUESTION_EXPLAIN] = {"explain", conflicts_explain},
	[QUESTION_RESOLVE] = {"resolve", conflicts_resolve},
	[QUESTION_RESTORE] = {"restore journal entry", conflicts_restore},
	[QUESTION_ACKNOWLEDGE] = {"acknowledge", conflicts_acknowledge},
	[QUESTION_PENDING] = {"list pending changes", pending_list},
	[QUESTION_PENDING_DIFF] = {"show the pending change to", pending_diff},
	[QUESTION_APPROVE] = {"approve", pending_approve},
	[QUESTION_REJECT] = {"reject", pending_reject},
	[QUESTION_PEER_DIFF] = {"compare with the peer", diff_peer},
	[QUESTION_DELIVERED] = {"wait for", wait_delivered},
	[QUESTION_VISIBLE] = {"wait for", wait_visible},
};

enum err inspect_new(const struct inspect_config *config, struct inspect **ret_inspect)
{
	struct inspect *inspect = calloc(1, sizeof(*inspect));

	if (!inspect)
		return fault(ERR_NOMEM, "what answers questions");
	inspect->config = *config;
	*ret_inspect = inspect;
	return ERR_OK;
}

void inspect_set_warning(struct inspect *inspect, const char *warning)
{
	inspect->warning = warning;
}

enum err inspect_begin(struct inspect *inspect)
{
	enum err e = ERR_OK;

	if (!inspect->store_reader)
		e = store_reader_new(inspect->config.store, &inspect->store_reader);
	inspect->reader = engine_reader(inspect->config.engine, inspect->store_reader);
	inspect->asked++;
	return e;
}

void inspect_end(struct inspect *inspect)
{
	if (--inspect->asked)
		return;
	store_reader_free(inspect->store_reader);
	inspect->store_reader = NULL;
}

void inspect_free(struct inspect *inspect)
{
	if (!inspect)
		return;
	store_reader_free(inspect->store_reader);
	free(inspect);
}

/* --- one question ----------------------------------------------------------------------------- */

void inspect_ask(struct inspect *inspect, const struct question *question, inspect_answer_fn *fn,
		 void *context)
{
	inspect_run(inspect, &actions[question->action], question, fn, context);
}

void inspect_run(struct inspect *inspect, const struct inspect_action *action,
		 const struct question *question, inspect_answer_fn *fn, void *context)
{
	struct reply *reply = calloc(1, sizeof(*reply));
	enum err e;

	if (!reply) {
		fault(ERR_NOMEM, "a question");
		fn(context, ANSWER_FAILED, BYTES_LITERAL("kedge: out of memory\n"));
		return;
	}
	reply->inspect = inspect;
	reply->question = *question;
	reply->operation = action->operation;
	if (question->subject)
		snprintf(reply->subject, sizeof(reply->subject), " %s", question->subject);
	reply->fn = fn;
	reply->context = context;
	reply->is_asking = true;
	arena_init(&reply->arena, INSPECT_ARENA_BYTES);
	out_init(&reply->out);
	out_init(&reply->problem);
	e = inspect_begin(inspect);
	if (!e)
		e = engine_scope(inspect->config.engine, &reply->scope);
	if (e)
		reply_error(reply, e);
	else
		action->answer(reply);
	reply->is_asking = false;
	if (!reply->waits)
		reply_give(reply);
}
