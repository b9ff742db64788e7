/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/commands/join_token.h"

#include "shim/app/cli/paste.h"
#include "shim/base/audit.h"
#include "shim/base/clock.h"
#include "shim/base/input.h"
#include "shim/base/plain.h"
#include "shim/base/small_file.h"
#include "shim/pair/pair.h"
#include "sync/enrol/file.h"
#include "sync/enrol/pair_joined.h"
#include "sync/host/join_call.h"

#include <stdio.h>

static bool is_whole(struct bytes text)
{
	char problem[ENROL_PROBLEM_BYTES];
	struct token token;

	return !token_parse(text, &token, problem);
}

enum err join_token_read(const char *path, struct token *ret_token,
			 char problem[ENROL_PROBLEM_BYTES])
{
	struct buffer text = BUFFER_INIT((size_t)PASTE_BYTES_MAX);
	int error = small_file_take(input_open(path, INPUT_WAIT_MS), &text);
	enum err e = ERR_MALFORMED;

	if (error)
		problem_say(problem, e,
			    "cannot read the token file %.200s: %s. Save the token from `kedge "
			    "site add` there",
			    path, strerror(error));
	else
		e = token_parse(buffer_bytes(&text), ret_token, problem);
	secret_fini(&text);
	return e;
}

static enum err take_hubs(const struct invocation *call, struct token *token,
			  char problem[ENROL_PROBLEM_BYTES])
{
	const char *addresses[ENROL_ADDRESSES_MAX];
	size_t count = invocation_list(call, "--hub", addresses, ENROL_ADDRESSES_MAX);

	for (size_t i = 0; i < count; i++) {
		if (!hub_address_is_valid(bytes_of_string(addresses[i]), problem))
			return ERR_MALFORMED;
		snprintf(token->addresses[i], sizeof(token->addresses[i]), "%s", addresses[i]);
		token->address_count = i + 1;
	}
	return ERR_OK;
}

static enum err take_name(const struct invocation *call, struct token *token,
			  char problem[ENROL_PROBLEM_BYTES])
{
	enum name_source source =
		name_source_parse(invocation_text(call, "--name-from"), token->name_from);
	const char *given = invocation_text(call, "--name");
	struct machine_name name;

	if (!given && source == NAME_FROM_TOKEN)
		return ERR_OK;
	if (given ? !machine_name_convert(source, bytes_of_string(given), &name, problem)
		  : !machine_name_read(source, &name, problem))
		return ERR_MALFORMED;
	if (token->name[0] && strcmp(token->name, name.text) != 0)
		return problem_say(problem, ERR_MALFORMED,
				   "this token is only for the site %s, not for %s. Leave out "
				   "--name and --name-from",
				   token->name, name.text);
	memcpy(token->name, name.text, sizeof(token->name));
	return ERR_OK;
}

enum err join_token_load(const struct invocation *call, struct token *token,
			 char problem[ENROL_PROBLEM_BYTES])
{
	const char *path = invocation_text(call, "--token-file");
	enum err e;

	if (path)
		e = join_token_read(path, token, problem);
	else
		e = token_parse(paste_read(call->argument, "kedge site add", is_whole), token,
				problem);
	if (!e)
		e = take_hubs(call, token, problem);
	return e ? e : take_name(call, token, problem);
}

void join_protect_in_pair(const char *data_dir)
{
	char problem[ENROL_PROBLEM_BYTES];

	if (pair_is_configured(data_dir) && pair_joined_mark(data_dir, problem))
		plain_line(stderr,
			   "kedge: warning: %s. Check that both members have the same "
			   "sync/site.pem before you restart one",
			   problem);
}

enum err join_token_use(const struct invocation *call, const struct token *token,
			char problem[ENROL_PROBLEM_BYTES])
{
	const struct join_options options = {
		.call = join_call,
		.data_dir = call->location.data_dir,
		.replace = invocation_has(call, "--replace"),
		.pins_addresses = invocation_has(call, "--hub"),
		.now_s = clock_system.wall_ms(clock_system.context) / MS_PER_SECOND,
	};
	enum err e = enrol_join(&options, token, problem);
	const struct audit_entry entry = {.verb = options.replace ? "join --replace" : "join",
					  .object = bytes_of_string(token->name),
					  .result = e ? problem : NULL};

	if (!e)
		join_protect_in_pair(options.data_dir);
	/* Months of retries would fill the file of pending entries, and displace the success. */
	if (!e || !invocation_has(call, "--wait"))
		audit_leave(options.data_dir, &entry);
	return e;
}
