/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/verb/verb.h"

#include "shim/base/audit.h"
#include "shim/base/clock.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "shim/config/config.h"
#include "shim/config/flag.h"
#include "sync/enrol/hub.h"
#include "sync/enrol/papers.h"
#include "sync/enrol/print.h"
#include "sync/enrol/rotation.h"

#include <openssl/crypto.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LIST_BYTES_MAX (8 * MIB)
#define VALID_DEFAULT "24h"

struct site_args {
	const char *verb;
	const char *name;
	const char *data_dir;
	const char *addresses[ENROL_ADDRESSES_MAX];
	size_t address_count;
	const char *valid;
	int64_t valid_s;
	enum rules_profile profile;
	const char *namespaces;
	bool json;
	bool is_for_add; /* a flag was given that only `add` has, or `replace` too */
	bool is_of_profile;
	bool begin;
	bool end;
};

static const char usage[] =
	"Usage:\n"
	"  kedge site add NAME [--data-dir DIR] [--address HOST:PORT]... [--valid 24h]\n"
	"                      [--profile twin|shared] [--namespaces LIST] [--output json]\n"
	"      Invites a site to this hub and prints a token, which `kedge join` uses at the\n"
	"      site, once, before it expires (--valid).  Who has the token can join in its\n"
	"      name: treat it as a password.  --address says where sites reach this hub, in\n"
	"      order of preference; left out, it is that of the last token.  A site that has\n"
	"      not joined yet gets a new token, and its older one is void.\n"
	"      twin: the site is a cluster of its own, seen here under /sites/NAME/.\n"
	"      shared: it is a part of one cluster with the other shared sites (experimental).\n"
	"      --namespaces: this hub has of the twin only what is in these, and what is in none:\n"
	"      names with commas between them, * for any letters: shop,team-*\n"
	"  kedge site replace NAME [--data-dir DIR] [--address HOST:PORT]... [--valid 24h]\n"
	"                      [--output json]\n"
	"      Prints a token for another box that becomes the site: joined with it, it gets all\n"
	"      that this hub has of the site.  The box before is kept out from now on.\n"
	"  kedge site set NAME --namespaces LIST [--data-dir DIR]\n"
	"      Other ones from now on, '*' for all.  What the hub no longer has goes here alone;\n"
	"      at the site nothing is deleted.\n"
	"  kedge site list [--data-dir DIR] [--output json]\n"
	"      The sites of this hub, and until when their tokens and certificates are valid.\n"
	"  kedge site remove NAME [--data-dir DIR]\n"
	"      Its links end within a second, and its certificate and token are void.  Its data\n"
	"      stays, here and there.  The name may be added anew.\n"
	"  kedge site rotate-ca [--begin | --end] [--data-dir DIR]\n"
	"      Says how far this hub is with another CA.  --begin: it gets one.  Both are trusted\n"
	"      until each site has come with a certificate by the new one; none joins anew.\n"
	"      --end: does not wait for the others, which must join anew then.\n"
	"      For hubs over an etcd, say both with the folder in which their CA was made.\n"
	"\n"
	"DIR is the data folder of the hub's kedge, which may be running; without --data-dir\n"
	"it is $ETCD_DATA_DIR, else default.kedge.  The hub's identity is in DIR/sync: keep a\n"
	"backup of it, and keep it secret.\n";

/* --- the command line ------------------------------------------------------------------------- */

static bool complain(const char *flag, const char *value, const char *what)
{
	plain_line(stderr, "kedge site: %s=%s: %s", flag, value, what);
	return false;
}

static bool take_profile_flag(const char *value, struct site_args *parsed)
{
	bool is_shared = !strcmp(value, "shared");

	parsed->profile = is_shared ? PROFILE_SHARED : PROFILE_TWIN;
	parsed->is_of_profile = true;
	return is_shared || !strcmp(value, "twin") ||
	       complain("--profile", value, "say twin or shared");
}

static bool take_output(const char *value, struct site_args *parsed)
{
	parsed->json = !strcmp(value, "json");
	return parsed->json || !strcmp(value, "text") ||
	       complain("--output", value, "say text or json");
}

static bool take_address(const char *value, struct site_args *parsed)
{
	if (parsed->address_count == ENROL_ADDRESSES_MAX)
		return complain("--address", value, "8 addresses are the most");
	parsed->addresses[parsed->address_count++] = value;
	return true;
}

static bool take_arg(int count, char **args, int *i, struct site_args *parsed)
{
	const struct flag flags[] = {
		{"--data-dir", .value = &parsed->data_dir},
		{"--begin", .is_said = &parsed->begin},
		{"--end", .is_said = &parsed->end},
		{0},
	};
	const char *value, *arg = args[*i];

	if (flag_take(count, args, i, flags))
		return true;
	if ((value = flag_value(count, args, i, "--namespaces"))) {
		parsed->namespaces = strcmp(value, "*") != 0 ? value : "";
		return true;
	}
	if ((value = flag_value(count, args, i, "--output")))
		return take_output(value, parsed);
	if (arg[0] != '-' && !parsed->name) {
		parsed->name = arg;
		return true;
	}
	parsed->is_for_add = true;
	if ((value = flag_value(count, args, i, "--address")))
		return take_address(value, parsed);
	if ((value = flag_value(count, args, i, "--valid"))) {
		parsed->valid = value;
		return true;
	}
	if ((value = flag_value(count, args, i, "--profile")))
		return take_profile_flag(value, parsed);
	plain_line(stderr, "kedge site: \"%s\" is not understood, or lacks its value", arg);
	return false;
}

static bool parse(int count, char **args, struct site_args *parsed)
{
	for (int i = 0; i < count; i++)
		if (!take_arg(count, args, &i, parsed))
			return false;
	parsed->data_dir = verb_data_dir(parsed->data_dir);
	return true;
}

/* --- the verbs -------------------------------------------------------------------------------- */

/* Of a verb that changes the list of sites. */
static void leave_entry(const struct site_args *args, const char *problem)
{
	char verb[32];
	const struct audit_entry entry = {.verb = verb,
					  .object = bytes_of_string(args->name ? args->name : ""),
					  .result = problem,
					  .detail = args->namespaces};

	snprintf(verb, sizeof(verb), "site %s", args->verb);
	audit_leave(args->data_dir, &entry);
}

static int64_t wall_s(void)
{
	return clock_system.wall_ms(clock_system.context) / MS_PER_SECOND;
}

static void print_token(const struct site_args *args, const struct buffer *token)
{
	struct bytes text = buffer_bytes(token);

	if (args->json) {
		printf("{\"name\":\"%s\",\"validSeconds\":%lld,\"token\":\"%.*s\"}\n", args->name,
		       (long long)args->valid_s, (int)text.size, (const char *)text.data);
		return;
	}
	printf("%.*s\n", (int)text.size, (const char *)text.data);
	fflush(stdout);
	fprintf(stderr,
		"This token is valid for %s and for one use.  At the site, where its data folder is"
		" DIR:\n\n    kedge join - --data-dir DIR\n\nasks for it: so no other user sees "
		"it.\n",
		args->valid);
}

/* Only `add` makes a hub of a folder that is none. */
static enum err open_hub(const struct site_args *args, struct enrol_hub **ret_hub,
			 char problem[ENROL_PROBLEM_BYTES])
{
	if (strcmp(args->verb, "add") != 0 && !enrol_hub_exists(args->data_dir))
		snprintf(problem, ENROL_PROBLEM_BYTES,
			 "%.300s is not the data folder of a hub: name that with --data-dir, or "
			 "make it one with `kedge site add`",
			 args->data_dir);
	else if (papers_do_follow(args->data_dir))
		snprintf(problem, ENROL_PROBLEM_BYTES,
			 "this box follows the other one of its pair: say it there, or `kedge pair "
			 "switch` before");
	else
		return enrol_hub_open(args->data_dir, wall_s(), ret_hub, problem);
	return ERR_MALFORMED;
}

typedef enum err site_fn(const struct site_args *args, struct enrol_hub *hub, char *problem);

static int run(const struct site_args *args, site_fn *fn, bool changes)
{
	char problem[ENROL_PROBLEM_BYTES] = "";
	struct enrol_hub *hub = NULL;
	enum err e = open_hub(args, &hub, problem);

	if (!e)
		e = fn(args, hub, problem);
	enrol_hub_close(hub);
	if (changes)
		leave_entry(args, e ? problem : NULL);
	return e ? verb_fail("site", problem) : EXIT_OK;
}

static enum err invite(const struct site_args *args, struct enrol_hub *hub, char *problem)
{
	struct enrol_invitation invitation = {.name = args->name,
					      .replace = !strcmp(args->verb, "replace"),
					      .profile = args->profile,
					      .namespaces = args->namespaces,
					      .addresses = args->addresses,
					      .address_count = args->address_count,
					      .valid_s = args->valid_s,
					      .now_s = wall_s()};
	struct buffer token = BUFFER_INIT(ENROL_TOKEN_BYTES_MAX);
	enum err e = enrol_hub_add(hub, &invitation, &token, problem);

	if (!e)
		print_token(args, &token);
	if (token.data)
		OPENSSL_cleanse(token.data, BUFFER_HEADROOM + token.capacity);
	buffer_fini(&token);
	return e;
}

static int add(struct site_args *args)
{
	int64_t valid_ns;

	if (!duration_parse(args->valid, &valid_ns)) {
		complain("--valid", args->valid, "say a time such as 30m, 24h or 168h");
		return EXIT_USAGE;
	}
	args->valid_s = valid_ns / NS_PER_SECOND;
	return run(args, invite, true);
}

static enum err list(const struct site_args *args, struct enrol_hub *hub, char *problem)
{
	struct buffer text = BUFFER_INIT(LIST_BYTES_MAX);
	struct enrol_site *sites = NULL;
	size_t count = 0;
	enum err e = enrol_hub_list(hub, &sites, &count);

	if (!e)
		e = args->json ? enrol_print_json(sites, count, &text)
			       : enrol_print_table(sites, count, &text);
	if (!e)
		fwrite(buffer_bytes(&text).data, 1, text.size, stdout);
	else
		snprintf(problem, ENROL_PROBLEM_BYTES, "out of memory");
	free(sites);
	buffer_fini(&text);
	return e;
}

static enum err remove_site(const struct site_args *args, struct enrol_hub *hub, char *problem)
{
	enum err e = enrol_hub_remove(hub, args->name, wall_s(), problem);

	if (!e)
		plain_line(stdout, "%s is removed: its token and its certificates are void",
			   args->name);
	return e;
}

static enum err set(const struct site_args *args, struct enrol_hub *hub, char *problem)
{
	enum err e = enrol_hub_take(hub, args->name, args->namespaces, wall_s(), problem);

	if (!e)
		plain_line(stdout, "Once %s is linked, this hub has of it: %s", args->name,
			   args->namespaces[0] ? args->namespaces : "all namespaces");
	return e;
}

static void tell_rotation(const struct rotation *rotation)
{
	if (!rotation->begun_s)
		plain_line(stdout, "This hub has one CA");
	else if (rotation->waiting)
		plain_line(stdout,
			   "This hub has an old and a new CA, and trusts both.  %zu sites have not"
			   " come with a certificate by the new one yet, or have a token of the old"
			   " one: %s%s",
			   rotation->waiting, rotation->first,
			   rotation->waiting > 1 ? ", ..." : "");
	else if (rotation->is_given)
		plain_line(stdout,
			   "Every site was given a certificate by the new CA.  It takes over when"
			   " the hubs start with it as --sync-ca");
	else
		plain_line(stdout, "The new CA takes over within a minute, while this hub runs");
}

static enum err rotate_ca(const struct site_args *args, struct enrol_hub *hub, char *problem)
{
	struct rotation rotation = {.begun_s = 0};
	enum err e = ERR_OK;

	if (args->begin)
		e = enrol_hub_rotate(hub, wall_s(), problem);
	else if (args->end)
		e = enrol_hub_end_rotation(hub, wall_s(), problem);
	if (!e)
		e = enrol_hub_rotation(hub, wall_s(), &rotation, problem);
	if (!e)
		tell_rotation(&rotation);
	return e;
}

int site_main(int arg_count, char **args)
{
	struct site_args parsed = {.valid = VALID_DEFAULT};
	const char *verb = parsed.verb = arg_count > 0 ? args[0] : "";

	if (verb_wants_help(arg_count, args))
		return verb_usage(usage, EXIT_OK);
	if (arg_count < 1 || !parse(arg_count - 1, args + 1, &parsed))
		return verb_usage(usage, EXIT_USAGE);
	if (!strcmp(verb, "add") && parsed.name)
		return add(&parsed);
	if (!strcmp(verb, "replace") && parsed.name && !parsed.namespaces && !parsed.is_of_profile)
		return add(&parsed);
	if (!strcmp(verb, "set") && parsed.name && parsed.namespaces && !parsed.is_for_add)
		return run(&parsed, set, true);
	if (!strcmp(verb, "rotate-ca") && !parsed.name && !parsed.is_for_add &&
	    !parsed.namespaces && !(parsed.begin && parsed.end))
		return run(&parsed, rotate_ca, parsed.begin || parsed.end);
	if (parsed.namespaces || parsed.begin || parsed.end)
		return verb_usage(usage, EXIT_USAGE);
	if (!strcmp(verb, "list") && !parsed.name && !parsed.is_for_add)
		return run(&parsed, list, false);
	if (!strcmp(verb, "remove") && parsed.name && !parsed.is_for_add)
		return run(&parsed, remove_site, true);
	return verb_usage(usage, EXIT_USAGE);
}
