/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/pair/pair_set.h"

#include "shim/app/config/flag.h"
#include "shim/base/exit.h"
#include "shim/base/list.h"
#include "shim/pair/membership/membership.h"
#include "shim/pair/membership/reconfigure.h"
#include "shim/pair/pair.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct set_call {
	struct reconfigure_request request;
	struct loop_task answer;
	struct loop *loop;
	struct answer_to to;
	struct buffer invitation;
	char error[2 * PAIR_PROBLEM_BYTES];
};

struct set_words {
	const char *command, *witness, *token, *addresses, *output;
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
	else if (!call->request.invitation && !strcmp(call->request.witness, PAIR_NO_WITNESS))
		answer_say(
			&call->to, "text",
			"The change is in effect on both members. Without a witness, only the first"
			" member continues by itself when the other one fails.");
	else if (!call->request.invitation)
		answer_say(&call->to, "text", "The change is in effect on both members.");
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

static bool sort_words(char **words, int word_count, struct set_words *sorted, char *problem)
{
	const struct flag flags[] = {
		{"--witness", .value = &sorted->witness},
		{"--witness-token", .value = &sorted->token},
		{"--address", .value = &sorted->addresses},
		{"--output", .value = &sorted->output},
		{0},
	};

	for (int i = 1; i < word_count; i++) {
		if (flag_take(word_count, words, &i, flags))
			continue;
		if (sorted->command) {
			snprintf(problem, PAIR_PROBLEM_BYTES,
				 "unknown argument or missing value: \"%.100s\"", words[i]);
			return false;
		}
		sorted->command = words[i];
	}
	return true;
}

/* Returns what is wrong with this combination of flags, or NULL. */
static const char *check_words(const struct set_words *sorted, bool replaces)
{
	const char *witness = sorted->witness;

	if (replaces && (witness || sorted->token))
		return "`kedge pair replace` does not change the witness. Use `kedge pair set "
		       "--witness HOST:PORT`";
	if (!replaces && !witness && !sorted->addresses)
		return "`kedge pair set` requires --witness or --address";
	if (sorted->addresses && !sorted->addresses[0])
		return "--address requires IP:PORT";
	if (witness && (!witness[0] || strlen(witness) >= PAIR_ADDRESS_BYTES))
		return "--witness requires HOST:PORT of at most 127 characters, hub or none";
	if (sorted->token &&
	    (!witness || !strcmp(witness, PAIR_HUB) || !strcmp(witness, PAIR_NO_WITNESS)))
		return PAIR_TOKEN_NEEDS_WITNESS;
	if (sorted->token && strlen(sorted->token) >= WITNESS_TOKEN_BYTES)
		return "the witness token is too long";
	return NULL;
}

/* Returns NULL, or what is wrong with the words. */
static const char *parse(char **words, int word_count, struct set_call *call)
{
	struct reconfigure_request *request = &call->request;
	struct set_words sorted = {0};
	bool replaces;

	if (!sort_words(words, word_count, &sorted, call->error) ||
	    !addresses_parse(sorted.addresses, &request->addresses, call->error))
		return call->error;
	request->is_dry_run = sorted.command && !strcmp(sorted.command, "replace-preview");
	replaces = request->is_dry_run || (sorted.command && !strcmp(sorted.command, "replace"));
	request->invitation = replaces ? &call->invitation : NULL;
	snprintf(request->witness, sizeof(request->witness), "%s",
		 sorted.witness ? sorted.witness : "");
	snprintf(request->witness_token, sizeof(request->witness_token), "%s",
		 sorted.token ? sorted.token : "");
	return check_words(&sorted, replaces);
}

void pair_set_answer(struct program *program, const struct answer_to *to, char **words,
		     int word_count)
{
	struct set_call *call = calloc(1, sizeof(*call));
	const char *problem;

	if (!call) {
		answer_error(to, EXIT_FAILED, "out of memory");
		return;
	}
	problem = parse(words, word_count, call);
	if (problem) {
		answer_error(to, EXIT_USAGE, problem);
		free_call(call);
		return;
	}
	call->invitation = BUFFER_INIT(INVITATION_BYTES_MAX + 1);
	call->request.done = on_done;
	call->answer.fn = answer;
	call->loop = program_control_loop(program);
	call->to = *to;
	pair_reconfigure(program->pair, &call->request);
}
