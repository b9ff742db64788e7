/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/verb/verb.h"

#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "shim/config/flag.h"
#include "shim/pair/membership.h"
#include "shim/pair/witness_token.h"
#include "shim/verb/paste.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>

struct pair_args {
	const char *data_dir;
	const char *addresses; /* with commas; NULL: not said */
	const char *witness;
	const char *witness_token_file;
	const char *policy;
	char *token;
	bool overwrite;
	bool json;
};

static const char usage[] =
	"Usage:\n"
	"  kedge pair create --address IP:PORT[,IP:PORT] [--witness HOST:PORT|hub]\n"
	"                    [--policy safe|available]\n"
	"      Makes DIR the first box of a pair, and prints a token for the second.  The\n"
	"      addresses are this box's, where the other one finds it: two, over two cables, are\n"
	"      better than one.  The witness is a `kedge witness` on a third machine, or the\n"
	"      hub that DIR has joined; without one the first box can go on when the second is\n"
	"      gone, and the second cannot.\n"
	"      With the policy `available` either box goes on when it hears neither the other\n"
	"      nor the witness; what both wrote apart is merged when they meet.\n"
	"  kedge pair join TOKEN|- [--address IP:PORT[,IP:PORT]] [--overwrite]\n"
	"      Makes DIR the second box: it gets all that the first one has.  The token is read\n"
	"      from standard input (-), or an argument, which other users of the machine may see.\n"
	"      --overwrite: though DIR has data, which the first box's replace.\n"
	"  kedge pair leave\n"
	"      Takes DIR out of its pair, with the server stopped.  The box that leads alone "
	"keeps\n"
	"      its data; at the other one they are set aside.\n"
	"Each counts from the next start of `kedge serve --data-dir DIR` on.\n"
	"\n"
	"  kedge pair status     who leads, who follows, whether the witness answers\n"
	"  kedge pair switch     the box that follows leads\n"
	"  kedge pair go-on      this box leads, for a person knows that the other is off\n"
	"  kedge pair replace    at the box that is left: a token for a new second one\n"
	"  kedge pair set        change the witness (--witness) or this member's --address\n"
	"These ask the server that runs.\n"
	"\n"
	"  --data-dir DIR        else $ETCD_DATA_DIR, else default.kedge\n"
	"  --output json         for programs\n";

static bool parse(int count, char **args, struct pair_args *parsed)
{
	const char *form = NULL;
	const struct flag flags[] = {
		{"--data-dir", .value = &parsed->data_dir},
		{"--address", .value = &parsed->addresses},
		{"--witness", .value = &parsed->witness},
		{"--witness-token-file", .value = &parsed->witness_token_file},
		{"--policy", .value = &parsed->policy},
		{"--output", .value = &form},
		{"--overwrite", .is_said = &parsed->overwrite},
		{0},
	};

	for (int i = 1; i < count; i++) {
		if (flag_take(count, args, &i, flags))
			continue;
		if ((args[i][0] != '-' || !args[i][1]) && !parsed->token) {
			parsed->token = args[i];
		} else {
			plain_line(stderr, "kedge pair %s: \"%s\" is not understood", args[0],
				   args[i]);
			return false;
		}
	}
	if (form && strcmp(form, "json") != 0 && strcmp(form, "text") != 0) {
		fprintf(stderr, "kedge pair: --output is text or json\n");
		return false;
	}
	parsed->json = form && !strcmp(form, "json");
	return true;
}

/* --- create, join, leave ---------------------------------------------------------------------- */

static void tell_to_start(const struct pair_args *parsed, const char *which)
{
	plain_line(stdout, "%s is now the %s box of a pair.  Start it, or restart it if it runs:",
		   parsed->data_dir, which);
	verb_print_command("    kedge serve", parsed->data_dir);
}

/* The folder may well have the same name there. */
static void tell_token(const struct pair_args *parsed, struct bytes token)
{
	printf("At the other box, then start it there, too:\n\n");
	verb_print_command("    kedge pair join -", parsed->data_dir);
	printf("\nIt asks for this token, which counts once; who has it can be the other box:\n\n"
	       "%.*s\n",
	       (int)token.size, (const char *)token.data);
}

static int create(const struct pair_args *parsed)
{
	struct buffer token = BUFFER_INIT(INVITATION_BYTES_MAX);
	char secret[WITNESS_TOKEN_BYTES];
	const struct pair_plan plan = {
		.data_dir = parsed->data_dir,
		.addresses = parsed->addresses,
		.witness = parsed->witness,
		.witness_token = parsed->witness_token_file ? secret : NULL,
		.policy = parsed->policy,
	};
	char problem[PAIR_PROBLEM_BYTES] = "";

	if (parsed->token)
		return verb_fail("pair create", "it takes no token: `kedge pair join` does");
	if (plan.witness_token && !witness_token_read(parsed->witness_token_file, secret, problem))
		return verb_fail("pair create", problem);
	if (pair_create(&plan, &token, problem))
		return verb_fail("pair create", problem);
	if (parsed->json) {
		printf("{\"token\":\"%.*s\"}\n", (int)token.size,
		       (const char *)buffer_bytes(&token).data);
	} else {
		tell_to_start(parsed, "first");
		tell_token(parsed, buffer_bytes(&token));
	}
	buffer_fini(&token);
	return EXIT_OK;
}

static bool is_whole(struct bytes text)
{
	char problem[PAIR_PROBLEM_BYTES];
	struct pair_box box;

	return !invitation_parse(text, &box, problem);
}

static int join(const struct pair_args *parsed)
{
	char problem[PAIR_PROBLEM_BYTES] = "";
	const struct pair_plan plan = {
		.data_dir = parsed->data_dir,
		.addresses = parsed->addresses,
		.overwrites = parsed->overwrite,
	};

	if (!parsed->token)
		return verb_fail("pair join",
				 "there is no token: `kedge pair create` at the first box prints"
				 " one");
	if (parsed->witness || parsed->policy)
		return verb_fail("pair join",
				 "witness and policy are in the token, from `kedge pair create`");
	if (pair_join(&plan, paste_read(parsed->token, "kedge pair create", is_whole), problem))
		return verb_fail("pair join", problem);
	if (parsed->json)
		printf("{\"box\":\"second\"}\n");
	else
		tell_to_start(parsed, "second");
	return EXIT_OK;
}

static int leave(const struct pair_args *parsed)
{
	char problem[PAIR_PROBLEM_BYTES] = "", kept[PAIR_PROBLEM_BYTES] = "";

	if (parsed->token || parsed->addresses || parsed->witness || parsed->policy)
		return verb_fail("pair leave", "it takes no more than --data-dir");
	if (pair_take_out(parsed->data_dir, kept, problem))
		return verb_fail("pair leave", problem);
	if (parsed->json)
		printf("{\"left\":true}\n");
	else if (kept[0])
		plain_line(stdout, "This box is in no pair any more; what it had is in %s.", kept);
	else
		printf("This box is in no pair any more, and keeps its data.\n");
	return EXIT_OK;
}

/* The server may be unable to read the token's file, so it gets the token itself. */
static int ask_server(int count, char **args)
{
	char secret[WITNESS_TOKEN_BYTES], word[WITNESS_TOKEN_BYTES + 32];
	char problem[PAIR_PROBLEM_BYTES];
	int kept = 0;

	for (int i = 0; i < count; i++) {
		const char *file = flag_value(count, args, &i, "--witness-token-file");

		if (file && !witness_token_read(file, secret, problem))
			return verb_fail("pair set", problem);
		if (file)
			snprintf(word, sizeof(word), "--witness-token=%s", secret);
		args[kept++] = file ? word : args[i];
	}
	return ask_main(kept + 1, args - 1); /* with "pair" before it */
}

/* --- which ------------------------------------------------------------------------------------ */

static const struct {
	const char *word;
	int (*run)(const struct pair_args *parsed); /* NULL: a running server answers */
} verbs[] = {
	{"create", create}, {"join", join},  {"leave", leave},	{"status", NULL},
	{"switch", NULL},   {"go-on", NULL}, {"replace", NULL}, {"set", NULL},
};

int pair_main(int arg_count, char **args)
{
	struct pair_args parsed = {0};

	if (verb_wants_help(arg_count, args))
		return verb_usage(usage, EXIT_OK);
	for (size_t i = 0; arg_count && i < sizeof(verbs) / sizeof(*verbs); i++) {
		if (strcmp(args[0], verbs[i].word) != 0)
			continue;
		if (!verbs[i].run)
			return ask_server(arg_count, args);
		if (!parse(arg_count, args, &parsed))
			return EXIT_USAGE;
		parsed.data_dir = verb_data_dir(parsed.data_dir);
		signal(SIGPIPE, SIG_IGN);
		return verbs[i].run(&parsed);
	}
	if (arg_count)
		plain_line(stderr, "kedge pair: \"%s\" is not understood", args[0]);
	return verb_usage(usage, EXIT_USAGE);
}
