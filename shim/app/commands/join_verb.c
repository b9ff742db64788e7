/* SPDX-License-Identifier: Apache-2.0 */
/* join_verb.c - `kedge join`. */
#include "shim/app/cli/verb.h"

#include "shim/app/cli/location.h"
#include "shim/app/commands/join_token.h"
#include "shim/app/commands/join_wait.h"
#include "shim/app/runtime/join_proxy.h"
#include "shim/base/audit.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "shim/store/files/data_files.h"
#include "sync/host/join_call.h"

#include <stdio.h>
#include <string.h>

static int report_joined(const struct invocation *call, const char *name, bool needs_restart)
{
	struct out out;

	if (call->format == OUTPUT_TEXT && !needs_restart) {
		plain_line(stdout, "%s is now the site %s.", call->location.data_dir, name);
		return EXIT_OK;
	}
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

static int move(const struct invocation *call)
{
	const char *addresses[ENROL_ADDRESSES_MAX];
	size_t count = invocation_list(call, "--hub", addresses, ENROL_ADDRESSES_MAX);
	const char *data_dir = call->location.data_dir, *first = addresses[0];
	char problem[ENROL_PROBLEM_BYTES] = "";
	enum err e = enrol_move(data_dir, addresses, count, problem);
	const struct audit_entry entry = {.verb = "join --hub",
					  .object = bytes_of_string(first),
					  .result = e ? problem : NULL};
	struct out out;

	audit_leave(data_dir, &entry);
	if (e)
		return verb_cannot(problem, "change the hub address");
	join_protect_in_pair(data_dir);
	if (call->format == OUTPUT_TEXT) {
		printf("The hub %s now %s", count > 1 ? "addresses are" : "address is", first);
		for (size_t i = 1; i < count; i++)
			printf(", %s", addresses[i]);
		printf(". Restart the server:\n");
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

/* Returns what is wrong, or NULL. */
static const char *check_usage(const struct invocation *call)
{
	bool has_file = invocation_has(call, "--token-file"),
	     waits = invocation_has(call, "--wait");
	int names = invocation_has(call, "--name") + invocation_has(call, "--name-from");

	if (call->argument && has_file)
		return "specify either a token or --token-file, not both.";
	if (names > 1)
		return "specify either --name or --name-from, not both.";
	if (waits && !has_file)
		return "--wait needs --token-file.";
	if (waits && (invocation_has(call, "--replace") || invocation_has(call, "--dry-run")))
		return "--wait cannot be combined with --replace or --dry-run.";
	if (call->argument || has_file)
		return NULL;
	if (names || !invocation_has(call, "--hub"))
		return "a token is required. Run `kedge site add NAME --address HOST:PORT` on the"
		       " hub to get one.";
	return invocation_has(call, "--dry-run") ? "--dry-run needs a token." : NULL;
}

static int join_once(const struct invocation *call)
{
	char problem[ENROL_PROBLEM_BYTES] = "";
	struct token token;

	if (join_token_load(call, &token, problem))
		return verb_cannot(problem, "join the hub");
	if (invocation_has(call, "--dry-run"))
		return preview(call, &token);
	if (join_token_use(call, &token, problem))
		return verb_cannot(problem, "join the hub");
	if (join_proxy_reminder(token.addresses[0], problem))
		plain_line(stderr, "%s", problem);
	return report_joined(call, token.name, true);
}

int join_run(const struct invocation *call)
{
	const struct data_roles roles = data_roles_of(call->location.data_dir);
	const char *mistake = check_usage(call);
	char problem[ENROL_PROBLEM_BYTES] = "";
	struct joined_site site;
	int status;

	if (mistake)
		return verb_usage_error(call, "%s", mistake);
	if (roles.is_hub && !roles.is_site && !roles.unreadable)
		return verb_cannot(
			"this server is itself a hub. Run the command on a machine of the "
			"site. If the server is no longer a hub, remove sync-listen from its "
			"configuration, and rename the directory `sync` in its data directory",
			"join a hub");
	if (!call->argument && !invocation_has(call, "--token-file"))
		return move(call);
	if (!join_proxy_configure(invocation_text(call, "--sync-proxy"),
				  invocation_text(call, "--sync-proxy-credentials-file"),
				  SERVICE_CONFIG_FILE, problem))
		return verb_cannot(problem, "join the hub");
	if (!invocation_has(call, "--wait"))
		return join_once(call);
	status = join_wait(call, &site);
	return status ? status : report_joined(call, site.identity.name, site.needs_restart);
}
