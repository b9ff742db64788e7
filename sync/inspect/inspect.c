/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/inspect/inspect.h"

#include "sync/inspect/internal.h"

#include <stdio.h>
#include <stdlib.h>

static const struct {
	const char *verb;
	const char *action;
	bool has_subject;
	const char *operation; /* follows "cannot" in an error, and precedes the subject */
	const char *usage;
	void (*answer)(struct reply *reply);
} actions[] = {
	{"conflicts", "list", false, "list conflicts",
	 "conflicts list [--namespace NS] [--kind RESOURCE] [--all] [--limit N] [--from MARK]",
	 conflicts_list},
	{"conflicts", "show", true, "show", "conflicts show KEY [--full]", conflicts_show},
	{"conflicts", "explain", true, "explain", "conflicts explain KEY", conflicts_explain},
	{"conflicts", "resolve", true, "resolve",
	 "conflicts resolve KEY --take SITE[@REVISION] [--field FIELD]", conflicts_resolve},
	{"conflicts", "restore", true, "restore journal entry", "conflicts restore ID",
	 conflicts_restore},
	{"pending", "list", false, "list pending changes",
	 "pending list [--namespace NS] [--kind RESOURCE] [--limit N] [--from MARK]", pending_list},
	{"pending", "diff", true, "show the pending change to", "pending diff KEY [--full]",
	 pending_diff},
	{"pending", "approve", false, "approve",
	 "pending approve KEY | --id ID | --all [--namespace NS] [--kind RESOURCE]",
	 pending_approve},
	{"pending", "reject", false, "reject",
	 "pending reject KEY | --id ID | --all [--namespace NS] [--kind RESOURCE]", pending_reject},
	{"diff", "peer", false, "compare with the peer",
	 "diff [--peer NAME] [--namespace NS] [--kind RESOURCE] [--limit N] [--full]", diff_peer},
	{"wait", "delivered", true, "wait for", "wait KEY --for delivered", wait_delivered},
	{"wait", "visible", true, "wait for", "wait KEY --for visible", wait_visible},
	{"rules", "explain", true, "explain the rule for", "rules explain KEY",
	 inspect_rules_explain},
	{"rules", "show", false, "show the rules", "rules show", inspect_rules_show},
};

#define ACTION_COUNT (sizeof(actions) / sizeof(*actions))

bool inspect_serves(const char *word)
{
	for (size_t i = 0; i < ACTION_COUNT; i++)
		if (!strcmp(actions[i].verb, word))
			return true;
	return false;
}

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

static void usage(struct reply *reply, const char *problem)
{
	const char *verb = reply->question.verb;
	struct out *out = &reply->problem;

	reply->status = ANSWER_USAGE;
	out_format(out, reply->question.form == OUT_TEXT ? "text" : "error", "%s%s",
		   reply->question.form == OUT_TEXT ? "kedge: " : "", problem);
	out_begin_list(out, "usage");
	for (size_t i = 0; i < ACTION_COUNT; i++) {
		if (verb && inspect_serves(verb) && strcmp(actions[i].verb, verb) != 0)
			continue;
		out_format(out, NULL, "kedge %s", actions[i].usage);
	}
	out_end(out);
}

static void dispatch(struct reply *reply)
{
	const struct question *question = &reply->question;

	for (size_t i = 0; question->action && i < ACTION_COUNT; i++) {
		if (strcmp(actions[i].verb, question->verb) != 0 ||
		    strcmp(actions[i].action, question->action) != 0)
			continue;
		if (actions[i].has_subject && !question->subject) {
			usage(reply, "an argument is missing");
			return;
		}
		reply->operation = actions[i].operation;
		snprintf(reply->subject, sizeof(reply->subject), "%s%s",
			 question->subject ? " " : "", question->subject ? question->subject : "");
		actions[i].answer(reply);
		return;
	}
	usage(reply, question->action ? "unknown subcommand" : "a subcommand is required");
}

void inspect_ask(struct inspect *inspect, const char *const *words, size_t count,
		 inspect_answer_fn *fn, void *context)
{
	struct reply *reply = calloc(1, sizeof(*reply));
	char problem[QUESTION_PROBLEM_BYTES];
	enum err e;

	if (!reply) {
		fault(ERR_NOMEM, "a question");
		fn(context, ANSWER_FAILED, BYTES_LITERAL("kedge: out of memory\n"));
		return;
	}
	reply->inspect = inspect;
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
	else if (question_read(words, count, &reply->question, problem))
		dispatch(reply);
	else
		usage(reply, problem);
	reply->is_asking = false;
	if (!reply->waits)
		reply_give(reply);
}
