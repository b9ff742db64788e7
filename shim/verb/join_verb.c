/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/verb/verb.h"

#include "shim/base/audit.h"
#include "shim/base/clock.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "shim/config/config.h"
#include "shim/config/flag.h"
#include "shim/verb/paste.h"
#include "sync/daemon/join_call.h"
#include "sync/inspect/out.h"

#include <stdio.h>
#include <string.h>

struct join_args {
	char *token;
	const char *data_dir;
	const char *hubs[ENROL_ADDRESSES_MAX];
	size_t hub_count;
	bool replace;
	bool json;
};

static const char usage[] =
	"Usage:\n"
	"  kedge join - [--data-dir DIR] [--replace] [--output json]\n"
	"      Makes DIR a site of the hub that invited it, by the token that `kedge site add "
	"NAME`\n"
	"      printed there.  It is read from standard input; as an argument, in place of the -,\n"
	"      others may see it.  Asks the hub for a certificate, once; `kedge serve --data-dir "
	"DIR`\n"
	"      links to the hub from its next start on.\n"
	"      Keys that are there stay: they meet those of the hub when both are linked.\n"
	"      --replace: though DIR is a site already, of this hub or another.\n"
	"  kedge join --hub HOST:PORT... [--data-dir DIR]\n"
	"      The hub of this site has moved: links to it there from its next start on.  With a\n"
	"      token: reaches the hub there, and not where the token says.\n"
	"\n"
	"Without --data-dir it is $ETCD_DATA_DIR, else default.kedge.\n";

static bool parse(int count, char **args, struct join_args *parsed)
{
	const char *form = "text";
	const struct flag flags[] = {{"--data-dir", .value = &parsed->data_dir},
				     {"--output", .value = &form},
				     {"--replace", .is_said = &parsed->replace},
				     {0}};

	for (int i = 0; i < count; i++) {
		const char *hub;

		if (flag_take(count, args, &i, flags))
			continue;
		if (parsed->hub_count < ENROL_ADDRESSES_MAX &&
		    (hub = flag_value(count, args, &i, "--hub")))
			parsed->hubs[parsed->hub_count++] = hub;
		else if ((args[i][0] != '-' || !args[i][1]) && !parsed->token)
			parsed->token = args[i];
		else {
			plain_line(stderr, "kedge join: \"%s\" is not understood", args[i]);
			fputc('\n', stderr);
			return false;
		}
	}
	parsed->json = !strcmp(form, "json");
	if (!parsed->token && !parsed->hub_count)
		fprintf(stderr, "kedge join: no token: `kedge site add NAME` at the hub prints"
				" one\n\n");
	return parsed->token || parsed->hub_count;
}

static bool is_whole(struct bytes text)
{
	char problem[ENROL_PROBLEM_BYTES];
	struct token token;

	return !token_parse(text, &token, problem);
}

static void tell(const struct join_args *parsed, const char *name)
{
	struct out out;

	if (!parsed->json) {
		plain_line(stdout, "%s is now the site %s.  Start it, or restart it if it runs:",
			   parsed->data_dir, name);
		verb_print_command("    kedge serve", parsed->data_dir);
		return;
	}
	out_init(&out);
	out_bytes(&out, "site", bytes_of_string(name));
	out_bytes(&out, "data-dir", bytes_of_string(parsed->data_dir));
	verb_print(&out, OUT_JSON);
}

static void leave_entry(const struct join_options *options, const struct token *token,
			const char *problem)
{
	const struct audit_entry entry = {.verb = options->replace ? "join --replace" : "join",
					  .object = bytes_of_string(token->name),
					  .result = problem};

	audit_leave(options->data_dir, &entry);
}

static enum err take_hubs(const struct join_args *parsed, struct token *token,
			  char problem[ENROL_PROBLEM_BYTES])
{
	for (size_t i = 0; i < parsed->hub_count; i++) {
		if (!hub_address_is_valid(bytes_of_string(parsed->hubs[i]), problem))
			return ERR_MALFORMED;
		snprintf(token->addresses[i], sizeof(token->addresses[i]), "%s", parsed->hubs[i]);
		token->address_count = i + 1;
	}
	return ERR_OK;
}

static int move(const struct join_args *parsed)
{
	char problem[ENROL_PROBLEM_BYTES] = "";
	enum err e = enrol_move(parsed->data_dir, parsed->hubs, parsed->hub_count, problem);
	const struct audit_entry entry = {.verb = "join --hub",
					  .object = bytes_of_string(parsed->hubs[0]),
					  .result = e ? problem : NULL};

	audit_leave(parsed->data_dir, &entry);
	if (e)
		return verb_fail("join", problem);
	if (parsed->json)
		printf("{\"hub\":\"%s\"}\n", parsed->hubs[0]); /* an address needs no escapes */
	else
		printf("The hub is at %s.  Start the site again.\n", parsed->hubs[0]);
	return EXIT_OK;
}

int join_main(int arg_count, char **args)
{
	struct join_args parsed = {0};
	struct join_options options = {.call = join_call};
	char problem[ENROL_PROBLEM_BYTES] = "";
	struct token token;
	enum err e;

	if (arg_count == 1 && verb_wants_help(1, args))
		return verb_usage(usage, EXIT_OK);
	if (!parse(arg_count, args, &parsed))
		return verb_usage(usage, EXIT_USAGE);
	parsed.data_dir = verb_data_dir(parsed.data_dir);
	if (!parsed.token)
		return move(&parsed);
	options.data_dir = parsed.data_dir;
	options.replace = parsed.replace;
	options.now_s = clock_system.wall_ms(clock_system.context) / MS_PER_SECOND;
	e = token_parse(paste_read(parsed.token, "kedge site add", is_whole), &token, problem);
	if (!e)
		e = take_hubs(&parsed, &token, problem);
	if (!e) {
		e = enrol_join(&options, &token, problem);
		leave_entry(&options, &token, e ? problem : NULL);
	}
	if (e)
		return verb_fail("join", problem);
	tell(&parsed, token.name);
	return EXIT_OK;
}
