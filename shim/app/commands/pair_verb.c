/* SPDX-License-Identifier: Apache-2.0 */
/* pair_verb.c - `kedge pair create`, `join` and `leave`, which change the data directory. */
#include "shim/app/cli/verb.h"

#include "deploy/machine/setup/k3s_config.h"
#include "shim/app/cli/location.h"
#include "shim/app/cli/paste.h"
#include "shim/app/runtime/origin.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "shim/base/small_file.h"
#include "shim/base/user_path.h"
#include "shim/pair/membership/membership.h"
#include "shim/pair/witness/witness_token.h"
#include "shim/store/files/saved_db.h"
#include "shim/store/store.h"
#include "sync/enrol/site_keys.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static struct pair_plan plan_of(const struct invocation *call)
{
	return (struct pair_plan){
		.data_dir = call->location.data_dir,
		.addresses = invocation_text(call, "--address"),
		.witness = invocation_text(call, "--witness"),
		.policy = invocation_text(call, "--policy"),
		.overwrites = invocation_has(call, "--overwrite"),
		.is_dry_run = invocation_has(call, "--dry-run"),
	};
}

static void print_membership(const struct invocation *call, const char *which)
{
	plain_line(stdout, "%s is now the %s member of a pair. Start or restart the server:",
		   call->location.data_dir, which);
	verb_print_restart(&call->location);
}

static int print_token(const struct invocation *call, struct bytes token)
{
	struct out out;

	if (call->format != OUTPUT_TEXT) {
		out_init_compact(&out, json_pack("{so}", "token", out_json_text(token)));
		return verb_print(call, &out);
	}
	print_membership(call, "first");
	printf("On the second machine, run this command, then start its server:\n\n");
	if (call->location.is_service)
		puts("    kedge pair join -");
	else /* the directory probably has the same name there */
		verb_print_command("    kedge pair join -", call->location.data_dir);
	printf("\nThe command asks for the following token. It contains the private key of the\n"
	       "second member and does not expire, so keep it secret.\n\n%.*s\n",
	       (int)token.size, (const char *)token.data);
	return EXIT_OK;
}

int pair_create_run(const struct invocation *call)
{
	struct buffer token = BUFFER_INIT(INVITATION_BYTES_MAX);
	const char *token_file = invocation_text(call, "--witness-token-file");
	char problem[PAIR_PROBLEM_BYTES] = "", secret[WITNESS_TOKEN_BYTES];
	struct pair_plan plan = plan_of(call);
	int status;

	if (k3s_lacks_elections(problem) && location_is_of_service(plan.data_dir))
		return verb_cannot(problem, "create a pair");
	signal(SIGPIPE, SIG_IGN);
	plan.witness_token = token_file ? secret : NULL;
	if ((token_file && !witness_token_read(token_file, secret, problem)) ||
	    pair_create(&plan, &token, problem))
		status = verb_cannot(problem, "create a pair in %s", plan.data_dir);
	else
		status = print_token(call, buffer_bytes(&token));
	buffer_fini(&token);
	return status;
}

static bool is_whole(struct bytes text)
{
	char problem[PAIR_PROBLEM_BYTES];
	struct member_record member;

	return !invitation_parse(text, &member, problem);
}

static int preview_join(const struct invocation *call)
{
	struct out out;

	out_init(&out);
	out_truth(&out, "dry-run", true);
	out_truth(&out, "would-replace-database",
		  saved_db_or_database_exists(call->location.data_dir));
	return verb_print(call, &out);
}

int pair_join_run(const struct invocation *call)
{
	const struct pair_plan plan = plan_of(call);
	char problem[PAIR_PROBLEM_BYTES] = "";

	if (pair_join(&plan, paste_read(call->argument, "kedge pair create", is_whole), problem))
		return verb_cannot(problem, "join %s to the pair", plan.data_dir);
	if (plan.is_dry_run)
		return preview_join(call);
	if (call->format != OUTPUT_TEXT)
		return verb_print_json(call, BYTES_LITERAL("{\"box\":\"second\"}\n"));
	print_membership(call, "second");
	return EXIT_OK;
}

static int preview_leave(const struct invocation *call, const char *kept)
{
	struct out out;

	out_init(&out);
	out_truth(&out, "dry-run", true);
	out_truth(&out, "would-keep-data",
		  !kept[0] && saved_db_or_database_exists(call->location.data_dir));
	if (kept[0])
		out_bytes(&out, "would-rename-database-to", bytes_of_string(kept));
	return verb_print(call, &out);
}

/* The file of the raft term outlasts the membership, and thereby records that the database of a
 * pair is meant to be served alone.  A member that has never run has no such file yet. */
static bool record_leaving(const char *data_dir)
{
	char path[PATH_MAX + 16];

	snprintf(path, sizeof(path), "%s/" PAIR_DIRECTORY, data_dir);
	(void)mkdir(path, 0700);
	snprintf(path, sizeof(path), "%s/" PAIR_DIRECTORY "/term", data_dir);
	return user_path_exists(path) || small_file_replace(path, BYTES_LITERAL("0 0\n"), 0600);
}

/* The member that keeps the data remains the site, whose key the other member still has. */
static enum err leave(const char *data_dir, bool is_dry_run, char ret_kept[PAIR_PROBLEM_BYTES],
		      char problem[PAIR_PROBLEM_BYTES])
{
	enum err e;

	if (origin_find_missing(data_dir, NULL) == MISSING_PAIR &&
	    (is_dry_run || record_leaving(data_dir)))
		return ERR_OK;
	e = pair_check_removal(data_dir, ret_kept, problem);
	if (is_dry_run)
		return e;
	if (!e && !ret_kept[0] && saved_db_or_database_exists(data_dir))
		e = site_keys_add(data_dir, true, problem);
	if (e)
		return e;
	(void)record_leaving(data_dir); /* If this fails, the status advises a second attempt. */
	return pair_remove_member(data_dir, ret_kept, problem);
}

int pair_leave_run(const struct invocation *call)
{
	char problem[PAIR_PROBLEM_BYTES] = "", kept[PAIR_PROBLEM_BYTES] = "";
	bool is_dry_run = invocation_has(call, "--dry-run");

	if (leave(call->location.data_dir, is_dry_run, kept, problem))
		return verb_cannot(problem, "remove %s from its pair", call->location.data_dir);
	if (is_dry_run)
		return preview_leave(call, kept);
	if (call->format != OUTPUT_TEXT)
		return verb_print_json(call, BYTES_LITERAL("{\"left\":true}\n"));
	if (kept[0])
		plain_line(stdout, "This server has left the pair. Its database was renamed to %s.",
			   kept);
	else if (saved_db_or_database_exists(call->location.data_dir))
		puts("This server has left the pair and keeps its data.");
	else
		puts("This server has left the pair, and has no database. If an earlier attempt "
		     "was\ninterrupted, that attempt has renamed the database to kedge.db.left-N.");
	return EXIT_OK;
}

/* The server may be unable to read the token's file, so it gets the token itself.  The token is
 * sent as one word with its flag, which lets the audit trail hide it. */
int pair_set_run(const struct invocation *call)
{
	const char *token_file = invocation_text(call, "--witness-token-file");
	char problem[PAIR_PROBLEM_BYTES] = "", secret[WITNESS_TOKEN_BYTES];
	char word[WITNESS_TOKEN_BYTES + 32];
	struct invocation request = *call;

	if (!invocation_has(call, "--witness") && !invocation_has(call, "--address") &&
	    !invocation_has(call, "--policy") && !invocation_has(call, "--peer-address"))
		return verb_usage_error(
			call, "specify --witness, --policy, --address or --peer-address.");
	if (!token_file)
		return ask_server(call);
	if (!witness_token_read(token_file, secret, problem))
		return verb_cannot(problem, "change the pair");
	snprintf(word, sizeof(word), "--witness-token=%s", secret);
	invocation_remove(&request, "--witness-token-file");
	request.flags[request.flag_count++] =
		(struct given_flag){.name = "--witness-token", .sent_as = word};
	return ask_server(&request);
}
