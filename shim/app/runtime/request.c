/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/runtime/request.h"

#include "shim/app/config/config_values.h"
#include "sync/core/rules/kind.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NAME_BYTES 64 /* longer than the name of any request or flag */
#define PLAIN_WORDS_MAX 4 /* two for the name, the argument, and the first surplus word */
#define RESTART "If kedge was upgraded, restart the server, so that it runs the installed version"

struct request_flag {
	const char *name;
	const char **value; /* NULL: the flag is a switch */
	bool *is_set;
	const char *implied; /* the value if none follows; NULL: a value is required */
	bool is_given;
};

struct request_parser {
	struct request_flag *flags;
	const char *plain[PLAIN_WORDS_MAX];
	int plain_count;
	const char *output, *limit, *timeout, *state, *peer;
	bool is_json;
	char *problem;
};

bool list_contains(const char *list, const char *word)
{
	while (list && *list) {
		size_t size = strcspn(list, "|");

		if (size == strlen(word) && !memcmp(list, word, size))
			return true;
		list += size + (list[size] == '|');
	}
	return false;
}

const struct request_type *request_find(const struct request_type *types, const char *name)
{
	for (; types->name; types++)
		if (!strcmp(types->name, name))
			return types;
	return NULL;
}

/* Parsing continues after a mistake, because a later --output selects the form of the error. */
__attribute__((format(printf, 2, 3))) static void refuse(struct request_parser *parser,
							 const char *format, ...)
{
	va_list args;

	va_start(args, format);
	if (!parser->problem[0])
		vsnprintf(parser->problem, PROBLEM_BYTES, format, args);
	va_end(args);
}

/* Returns whether the flag took `next` as its value.  Errors omit values, which may be secret. */
static bool take_flag(struct request_parser *parser, const char *word, const char *next)
{
	struct request_flag *flag = parser->flags;
	const char *equals = strchr(word, '=');
	char name[NAME_BYTES];

	snprintf(name, sizeof(name), "%.*s", (int)strcspn(word, "="), word);
	while (flag->name && strcmp(flag->name, name) != 0)
		flag++;
	flag->is_given = true;
	if (!flag->name) {
		refuse(parser, "the running server does not know the flag %s. " RESTART, name);
	} else if (!flag->value && equals) {
		refuse(parser, "%s takes no value", name);
	} else if (!flag->value) {
		assert(flag->is_set);
		*flag->is_set = true;
	} else if (equals) {
		*flag->value = equals + 1;
	} else if (flag->implied && (!next || next[0] == '-')) {
		*flag->value = flag->implied;
	} else if (!next) {
		refuse(parser, "%s needs a value", name);
	} else {
		*flag->value = next;
		return true;
	}
	return false;
}

static bool takes(const struct request_type *type, const char *entry)
{
	return list_contains("--output|--json", entry) || list_contains(type->takes, entry);
}

static void match_type(struct request_parser *parser, const struct request_type *types,
		       struct control_request *request)
{
	const struct request_type *type;
	char name[NAME_BYTES];
	int used;

	snprintf(name, sizeof(name), "%s %s", parser->plain[0], parser->plain[1]);
	type = request_find(types, name);
	used = type ? 2 : 1;
	request->type = type = type ? type : request_find(types, parser->plain[0]);
	if (!type) {
		refuse(parser, "the running server does not know this command. " RESTART);
		return;
	}
	if (used < parser->plain_count && (takes(type, "ARG") || takes(type, "[ARG]")))
		request->argument = parser->plain[used++];
	else if (takes(type, "ARG"))
		refuse(parser, "`%s` needs an argument", type->name);
	if (used < parser->plain_count)
		refuse(parser, "unexpected argument \"%.64s\"", parser->plain[used]);
	for (const struct request_flag *flag = parser->flags; flag->name; flag++)
		if (flag->is_given && !takes(type, flag->name))
			refuse(parser, "the running server does not take %s with `%s`. " RESTART,
			       flag->name, type->name);
	request->question.action = type->action;
}

static void convert_values(struct request_parser *parser, struct control_request *request)
{
	if (!list_contains("text|json", parser->output))
		refuse(parser, "--output must be text or json");
	if (!list_contains("visible|delivered", parser->state))
		refuse(parser, "--for must be visible or delivered");
	if (!duration_parse(parser->timeout, &request->timeout_ns))
		refuse(parser, "--timeout must be a duration such as 30s");
	if (parser->peer && parser->peer[0])
		request->site = parser->peer;
	request->to.form = parser->is_json || !strcmp(parser->output, "json") ? OUT_JSON : OUT_TEXT;
	request->waits_for_delivery = !strcmp(parser->state, "delivered");
}

static void complete_question(struct request_parser *parser, struct control_request *request)
{
	struct question *question = &request->question;
	const char *kind = question->kind;
	const struct kind *near = NULL;
	char *end = NULL;

	question->subject = request->argument;
	question->form = request->to.form;
	question->is_dry_run = request->is_dry_run;
	question->is_forced = request->is_forced;
	question->limit = parser->limit ? strtoul(parser->limit, &end, 10) : INSPECT_LIMIT_DEFAULT;
	if ((end && *end) || !question->limit || question->limit > INSPECT_LIMIT_MAX)
		refuse(parser, "--limit must be a number from 1 to %d", INSPECT_LIMIT_MAX);
	/* A mistyped kind would match nothing, which looks as if all were well. */
	if (kind && !kind_find(bytes_of_string(kind)) && !strpbrk(kind, "./*"))
		near = kind_near(bytes_of_string(kind));
	if (near)
		refuse(parser,
		       "unknown kind %.64s: did you mean %.*s? Write a custom resource as"
		       " PLURAL.GROUP",
		       kind, (int)strcspn(near->names, " "), near->names);
}

bool request_parse(const struct request_type *types, char *const *words, int word_count,
		   struct control_request *request, char problem[PROBLEM_BYTES])
{
	struct request_parser parser = {
		.plain = {"", ""}, .output = "text", .timeout = "30s", .state = "visible"};
	struct request_flag flags[] = {
		{"--accept-loss", .is_set = &request->question.accepts_loss},
		{"--address", .value = &request->addresses},
		{"--all", .is_set = &request->question.all},
		{"--cancel", .is_set = &request->cancels},
		{"--column", .value = &request->question.column},
		{"--dry-run", .is_set = &request->is_dry_run},
		{"--for", .value = &parser.state},
		{"--force", .is_set = &request->is_forced},
		{"--forget", .is_set = &request->question.forgets},
		{"--from", .value = &request->question.from},
		{"--full", .is_set = &request->question.full},
		{"--hold", .is_set = &request->holds},
		{"--id", .value = &request->question.id},
		{"--json", .is_set = &parser.is_json},
		{"--kind", .value = &request->question.kind},
		{"--limit", .value = &parser.limit},
		{"--namespace", .value = &request->question.namespace},
		{"--namespaces", .value = &request->namespaces},
		{"--output", .value = &parser.output},
		{"--peer", .value = &parser.peer, .implied = ""},
		{"--peer-address", .value = &request->peer_addresses},
		{"--peer-is-off", .is_set = &request->is_peer_off},
		{"--policy", .value = &request->policy},
		{"--site", .value = &request->site},
		{"--take", .value = &request->question.take},
		{"--timeout", .value = &parser.timeout},
		{"--valid", .value = &request->lifetime},
		{"--witness", .value = &request->witness},
		{"--witness-token", .value = &request->witness_token},
		{0},
	};

	parser.flags = flags;
	parser.problem = problem;
	problem[0] = 0;
	for (int i = 0; i < word_count; i++)
		if (words[i][0] == '-' && words[i][1])
			i += take_flag(&parser, words[i], i + 1 < word_count ? words[i + 1] : NULL);
		else if (parser.plain_count < PLAIN_WORDS_MAX)
			parser.plain[parser.plain_count++] = words[i];
	match_type(&parser, types, request);
	convert_values(&parser, request);
	complete_question(&parser, request);
	return !problem[0];
}
