/* SPDX-License-Identifier: Apache-2.0 */
/* join_verb.c - `kedge join`. */
#include "shim/app/cli/verb.h"

#include "shim/app/cli/location.h"
#include "shim/app/cli/paste.h"
#include "shim/app/runtime/join_proxy.h"
#include "shim/base/audit.h"
#include "shim/base/clock.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "sync/host/join_call.h"

#include <stdio.h>
#include <string.h>

struct hubs {
	const char *addresses[ENROL_ADDRESSES_MAX];
	size_t count;
};

static bool is_whole(struct bytes text)
{
	char problem[ENROL_PROBLEM_BYTES];
	struct token token;

	return !token_parse(text, &token, problem);
}

static int report_joined(const struct invocation *call, const char *name)
{
	struct out out;

	if (call->format == OUTPUT_TEXT) {
		plain_line(stdout, "%s is now the site %s. Start or restart the server:",
			   call->location.data_dir, name);
		verb_print_restart(&call->location);
		return EXIT_OK;
	}
	out_init(&out);
	out_bytes(&out, "site", bytes_of_string(name));
	out_bytes(&out, "data-dir", bytes_of_string(call->location.data_dir));
	return verb_print(call, &out);
}

static void leave_entry(const struct join_options *options, const struct token *token,
			const char *problem)
{
	const struct audit_entry entry = {.verb = options->replace ? "join --replace" : "join",
					  .object = bytes_of_string(token->name),
					  .result = problem};

	audit_leave(options->data_dir, &entry);
}

static enum err take_hubs(const struct hubs *hubs, struct token *token,
			  char problem[ENROL_PROBLEM_BYTES])
{
	for (size_t i = 0; i < hubs->count; i++) {
		if (!hub_address_is_valid(bytes_of_string(hubs->addresses[i]), problem))
			return ERR_MALFORMED;
		snprintf(token->addresses[i], sizeof(token->addresses[i]), "%s",
			 hubs->addresses[i]);
		token->address_count = i + 1;
	}
	return ERR_OK;
}

static int move(const struct invocation *call, const struct hubs *hubs)
{
	const char *data_dir = call->location.data_dir, *first = hubs->addresses[0];
	char problem[ENROL_PROBLEM_BYTES] = "";
	enum err e = enrol_move(data_dir, hubs->addresses, hubs->count, problem);
	const struct audit_entry entry = {.verb = "join --hub",
					  .object = bytes_of_string(first),
					  .result = e ? problem : NULL};
	struct out out;

	audit_leave(data_dir, &entry);
	if (e)
		return verb_cannot(problem, "change the hub address");
	if (call->format == OUTPUT_TEXT) {
		printf("The hub address is now %s. Restart the server:\n", first);
		verb_print_restart(&call->location);
		return EXIT_OK;
	}
	out_init_compact(&out, json_pack("{ss}", "hub", first));
	return verb_print(call, &out);
}

static int print_preview(const struct invocation *call, const struct token *token,
			 const char *former)
{
	struct out out;

	if (call->format != OUTPUT_TEXT) {
		out_init(&out);
		out_truth(&out, "dry-run", true);
		out_format(&out, "site", "%s", token->name);
		out_format(&out, "hub", "%s", token->addresses[0]);
		if (former[0])
			out_format(&out, "would-replace-site", "%s", former);
		return verb_print(call, &out);
	}
	plain_line(stdout,
		   "Dry run: %s would join the hub at %s as the site %s, and its keys would be "
		   "merged with the hub's.",
		   call->location.data_dir, token->addresses[0], token->name);
	if (former[0])
		plain_line(stdout,
			   "Its private key and certificate as the site %s would be deleted.",
			   former);
	puts("The hub was not asked whether the token is still valid. Nothing was changed.");
	return EXIT_OK;
}

static int preview(const struct invocation *call, const struct token *token)
{
	struct enrol_identity former = {.name = ""};
	bool replaces = invocation_has(call, "--replace");
	char problem[ENROL_PROBLEM_BYTES] = "";
	struct enrol_self *self;

	/* --replace also replaces an identity that cannot be read. */
	if (enrol_self_open(call->location.data_dir, &self, problem)) {
		if (!replaces)
			return verb_cannot(problem, "join the hub");
		return print_preview(call, token, "(unreadable)");
	}
	if (self)
		enrol_self_identity(self, &former);
	enrol_self_close(self);
	if (former.name[0] && !replaces)
		return verb_cannot(
			"this server is already a site. To replace that identity, add --replace",
			"join the hub");
	return print_preview(call, token, former.name);
}

int join_run(const struct invocation *call)
{
	struct join_options options = {
		.call = join_call,
		.data_dir = call->location.data_dir,
		.replace = invocation_has(call, "--replace"),
		.now_s = clock_system.wall_ms(clock_system.context) / MS_PER_SECOND,
	};
	char problem[ENROL_PROBLEM_BYTES] = "";
	struct token token;
	struct hubs hubs;
	enum err e;

	hubs.count = invocation_list(call, "--hub", hubs.addresses, ENROL_ADDRESSES_MAX);
	if (!call->argument && !hubs.count)
		return verb_usage_error(
			call,
			"a token is required. Run `kedge site add NAME --address HOST:PORT` on the"
			" hub to get one.");
	if (!call->argument && invocation_has(call, "--dry-run"))
		return verb_usage_error(call, "--dry-run needs a token.");
	if (!call->argument)
		return move(call, &hubs);
	if (!join_proxy_configure(invocation_text(call, "--sync-proxy"),
				  invocation_text(call, "--sync-proxy-credentials-file"),
				  SERVICE_CONFIG_FILE, problem))
		return verb_cannot(problem, "join the hub");
	e = token_parse(paste_read(call->argument, "kedge site add", is_whole), &token, problem);
	if (!e)
		e = take_hubs(&hubs, &token, problem);
	if (!e && invocation_has(call, "--dry-run"))
		return preview(call, &token);
	if (!e) {
		e = enrol_join(&options, &token, problem);
		leave_entry(&options, &token, e ? problem : NULL);
	}
	if (e)
		return verb_cannot(problem, "join the hub");
	if (join_proxy_reminder(token.addresses[0], problem))
		plain_line(stderr, "%s", problem);
	return report_joined(call, token.name);
}
