/* SPDX-License-Identifier: Apache-2.0 */
/* paired_answers.c - the server side of `kedge pair`.  A request goes to the pair's thread, and its
 * result returns to the thread of the control socket. */
#include "shim/app/pair/pair_set.h"
#include "shim/app/pair/paired.h"
#include "shim/app/pair/paired_conditions.h"
#include "shim/app/pair/paired_report.h"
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
};

/* --- answers ---------------------------------------------------------------------------------- */

static void put_promotion(const struct pair_call *call, struct out *out)
{
	const struct pair_request *request = &call->request;
	char risk[CONDITION_TEXT_BYTES];

	pair_promotion_risk(&request->before, risk);
	out_format(out, "text", "%s\nWhat may be lost: %s",
		   request->is_dry_run ? DRY_RUN "This member would become the leader."
				       : "This member was promoted and is now the leader.",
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
	struct buffer text = BUFFER_INIT(CONTROL_ANSWER_BYTES_MAX);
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
		out_truth(&out, "dry-run", request->is_dry_run);
	if (out_print(&out, call->to.form, &text))
		answer_error(&call->to, EXIT_FAILED, "out of memory");
	else
		control_answer(call->to.call, EXIT_OK, buffer_bytes(&text));
	out_fini(&out);
	buffer_fini(&text);
}

static void answer(struct loop_task *task)
{
	struct pair_call *call = container_of(task, struct pair_call, answer);

	if (call->refusal)
		refuse(call);
	else
		send_result(call);
	free(call);
}

static void on_done(struct pair_request *request, const char *refusal)
{
	struct pair_call *call = container_of(request, struct pair_call, request);

	call->refusal = refusal;
	loop_post(program_control_loop(call->program), &call->answer);
}

/* --- requests --------------------------------------------------------------------------------- */

static const struct pair_command {
	const char *word;
	enum pair_intent intent;
	bool needs_sync; /* unless --force is given */
	bool acknowledges;
	bool reconfigures;
} commands[] = {
	{.word = "status"},
	{"switchover", .intent = INTENT_SWITCHOVER},
	{"switch", .intent = INTENT_SWITCHOVER},
	{"promote", .intent = INTENT_PROMOTE, .needs_sync = true},
	{"go-on", .intent = INTENT_PROMOTE},
	{"acknowledge", .acknowledges = true},
	{"replace", .reconfigures = true},
	{"replace-preview", .reconfigures = true},
	{"set", .reconfigures = true},
};

/* Returns the index of the first word from `at` on that does not belong to --output. */
static int skip_output(char **words, int word_count, int at)
{
	for (; at < word_count && !strncmp(words[at], "--output", 8); at++)
		at += !words[at][8];
	return at;
}

static const struct pair_command *find_command(char **words, int word_count)
{
	int at = skip_output(words, word_count, 1);

	for (size_t i = 0; at < word_count && i < sizeof(commands) / sizeof(*commands); i++)
		if (!strcmp(words[at], commands[i].word))
			return &commands[i];
	return NULL;
}

/* Returns the first word that the command does not take, or NULL. */
static const char *read_flags(const struct pair_command *command, char **words, int word_count,
			      struct pair_request *request)
{
	int at = skip_output(words, word_count, 1);

	request->intent = command->intent;
	request->needs_sync = command->needs_sync;
	request->acknowledges = command->acknowledges;
	while ((at = skip_output(words, word_count, at + 1)) < word_count) {
		if (command->intent && !strcmp(words[at], "--dry-run"))
			request->is_dry_run = true;
		else if (command->intent == INTENT_PROMOTE && !strcmp(words[at], "--force"))
			request->needs_sync = false;
		else
			return words[at];
	}
	return NULL;
}

static void ask_pair(struct program *program, const struct answer_to *to,
		     const struct pair_request *request)
{
	struct pair_call *call = calloc(1, sizeof(*call));

	if (!call) {
		answer_error(to, EXIT_FAILED, "out of memory");
		return;
	}
	call->request = *request;
	call->request.done = on_done;
	call->answer.fn = answer;
	call->program = program;
	call->to = *to;
	pair_submit(program->pair, &call->request);
}

void paired_answer(struct program *program, const struct answer_to *to, char **words,
		   int word_count)
{
	const struct pair_command *command = find_command(words, word_count);
	struct pair_request request = {0};
	const char *unknown;
	char text[200];

	if (!command) {
		answer_error(to, EXIT_USAGE, "unknown pair command. Run `kedge help pair`");
	} else if (!program->pair) {
		answer_error(to, EXIT_FAILED,
			     "this server is not a member of a pair. Run `kedge pair create "
			     "--address IP:PORT` or"
			     " `kedge pair join -`, then restart the server");
	} else if (command->reconfigures) {
		pair_set_answer(program, to, words, word_count);
	} else if ((unknown = read_flags(command, words, word_count, &request))) {
		snprintf(text, sizeof(text), "`kedge pair %s` does not take \"%.100s\"",
			 command->word, unknown);
		answer_error(to, EXIT_USAGE, text);
	} else {
		ask_pair(program, to, &request);
	}
}
