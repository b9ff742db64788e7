/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/commands/parse.h"

#include "shim/app/cli/verb.h"
#include "shim/app/commands/suggest.h"
#include "shim/app/config/config_internal.h"
#include "shim/base/lookalike.h"
#include "shim/base/plain.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define NAME_BYTES 128

struct parser {
	const struct command *command;
	struct invocation *call;
	char **words;
	int count;
	int at;
};

/* Evaluates to false. */
#define REFUSE(parser, ...) (verb_usage_error((parser)->call, __VA_ARGS__), false)

static bool is_flag(const char *word)
{
	return word[0] == '-' && word[1];
}

static const char *name_of(const char *word, char name[NAME_BYTES])
{
	snprintf(name, NAME_BYTES, "%.*s", (int)strcspn(word, "="), word);
	return name;
}

/* Whether a flag that was written without "=" takes `next` (NULL: there is none) as its value. A
 * missing value must not swallow another flag: that one may be --dry-run. */
static bool takes_next(const struct command *command, const struct command_flag *flag,
		       const char *next)
{
	char name[NAME_BYTES];

	if (!next)
		return false;
	if (!flag->value)
		return list_contains("true|false", next);
	if (flag->is_value_optional)
		return next[0] != '-';
	if (!strncmp(next, "--", 2) && flag->kind != FLAG_TEXT)
		return false;
	return !command_flag_find(command, name_of(next, name));
}

bool parse_wants_help(int word_count, char *const *words)
{
	for (int i = 0; i < word_count && strcmp(words[i], "--") != 0; i++)
		if (list_contains("--help|-h", words[i]))
			return true;
	return false;
}

/* --- the command ------------------------------------------------------------------------------ */

static void remove_word(int *count, char **words, int at)
{
	memmove(words + at, words + at + 1, (size_t)(--*count - at) * sizeof(*words));
	words[*count] = NULL;
}

static void report_unknown(const struct command *group, const char *word)
{
	const char *near = suggest_command(group, word);
	const char *space = group ? " " : "", *name = group ? group->name : "";

	if (is_flag(word))
		plain_line(stderr,
			   "kedge: the flag %.*s comes before the command. Use `kedge COMMAND"
			   " [flags]`; `kedge help` lists the commands.",
			   (int)strcspn(word, "="), word);
	else if (near)
		plain_line(stderr, "kedge: unknown command \"%s%s%s\". Did you mean `kedge %s`?",
			   name, space, word, near);
	else
		plain_line(stderr,
			   "kedge: unknown command \"%s%s%s\". Run `kedge help%s%s` for a list.",
			   name, space, word, space, name);
}

/* The position of the first word that is neither a flag nor its value; `count` if there is none. */
static int first_plain_word(const struct command *command, int count, char **words)
{
	int at = 0;

	for (; at < count && is_flag(words[at]); at++) {
		const struct command_flag *flag = command_flag_find(command, words[at]);

		if (flag && at + 1 < count && takes_next(command, flag, words[at + 1]))
			at++;
	}
	return at;
}

const struct command *parse_command(int *word_count, char **words, bool is_quiet)
{
	const struct command *first = command_find(words[0]), *second;
	char name[NAME_BYTES];
	int at;

	if (!first) {
		if (!is_quiet)
			report_unknown(NULL, words[0]);
		return NULL;
	}
	remove_word(word_count, words, 0);
	at = first_plain_word(first, *word_count, words);
	if (at == *word_count)
		return first;
	snprintf(name, sizeof(name), "%s %s", first->name, words[at]);
	second = command_find(name);
	if (second)
		remove_word(word_count, words, at);
	else if (!command_is_group(first))
		return first;
	else if (!is_quiet)
		report_unknown(first, words[at]);
	return second;
}

/* --- values ----------------------------------------------------------------------------------- */

static bool is_number(const struct command_flag *flag, const char *value)
{
	long long number;
	char *end;

	errno = 0;
	number = strtoll(value, &end, 10);
	return !errno && end != value && !*end && number >= flag->least && number <= flag->most;
}

static bool check_value(struct parser *parser, const struct command_flag *flag, const char *value)
{
	int64_t ns;

	switch (flag->kind) {
	case FLAG_TEXT:
		break;
	case FLAG_PATH:
		return value[0] || REFUSE(parser, "%s is empty. Specify a path.", flag->name);
	case FLAG_NUMBER:
		if (flag->most == INT64_MAX &&
		    !is_number(flag, value)) /* The command has the limit. */
			return REFUSE(parser,
				      "%s must be a whole number of at least %lld, not \"%s\".",
				      flag->name, (long long)flag->least, value);
		return is_number(flag, value) ||
		       REFUSE(parser, "%s must be a whole number from %lld to %lld, not \"%s\".",
			      flag->name, (long long)flag->least, (long long)flag->most, value);
	case FLAG_DURATION:
		return duration_parse(value, &ns) || REFUSE(parser,
							    "%s must be a duration with the unit "
							    "s, m or h, such as 5m, not \"%s\".",
							    flag->name, value);
	case FLAG_CHOICE:
		return list_contains(flag->value, value) ||
		       list_contains(flag->old_values, value) ||
		       REFUSE(parser, "%s must be one of %s, not \"%s\".", flag->name, flag->value,
			      value);
	}
	return true;
}

static bool store(struct parser *parser, const struct command_flag *flag, const char *value)
{
	struct invocation *call = parser->call;
	const char *earlier[INVOCATION_FLAGS_MAX];
	bool is_true = true;

	if (!flag->value && value && !bool_parse(value, &is_true))
		return REFUSE(parser, "%s must be true or false, not \"%s\".", flag->name, value);
	if (flag->value && !check_value(parser, flag, value))
		return false;
	if (!flag->repeats_max)
		invocation_remove(call, flag->name);
	else if (invocation_list(call, flag->name, earlier, INVOCATION_FLAGS_MAX) ==
		 flag->repeats_max)
		return REFUSE(parser, "%s may be given at most %zu times.", flag->name,
			      flag->repeats_max);
	if (call->flag_count == INVOCATION_FLAGS_MAX)
		return REFUSE(parser, "there are more than %d flags.", INVOCATION_FLAGS_MAX);
	if (is_true)
		call->flags[call->flag_count++] = (struct given_flag){
			.name = flag->name,
			.sent_as = flag->sent_as ? flag->sent_as : flag->name,
			.value = flag->value ? value : NULL,
		};
	return true;
}

/* --- words ------------------------------------------------------------------------------------ */

static bool keep_for_serve(struct parser *parser, char *word)
{
	struct invocation *call = parser->call;

	if (call->serve_word_count == INVOCATION_SERVE_WORDS_MAX)
		return REFUSE(parser, "there are more than %d arguments.",
			      INVOCATION_SERVE_WORDS_MAX);
	call->serve_words[call->serve_word_count++] = word;
	return true;
}

static bool refuse_word(struct parser *parser, const char *what, const char *word)
{
	const char *near = suggest_flag(parser->command, word);

	if (near)
		return REFUSE(parser, "%s \"%s\". Did you mean %s?", what, word, near);
	return REFUSE(parser, "%s \"%s\".", what, word);
}

static bool take_serve_flag(struct parser *parser, const char *name)
{
	const char *bare = name + 1 + (name[1] == '-'), *near;
	const struct config_name *known = config_find_name(bare);
	char *word = parser->words[parser->at];
	bool needs_value = known && !known->is_bool && !strchr(word, '=');
	bool is_last = parser->at + 1 == parser->count;

	if (parser->command->traits & CHECKS_SERVE_FLAGS) {
		if (!known && !suggest_flag(parser->command, name) && (near = config_nearest(bare)))
			return REFUSE(parser, "unknown flag \"%s\". Did you mean --%s?", name,
				      near);
		if (!known)
			return refuse_word(parser, "unknown flag", name);
		if (needs_value && is_last)
			return REFUSE(parser, "%s needs a value.", name);
	}
	return keep_for_serve(parser, word) &&
	       (!needs_value || is_last || keep_for_serve(parser, parser->words[++parser->at]));
}

static bool take_flag(struct parser *parser)
{
	char *word = parser->words[parser->at], name[NAME_BYTES];
	const struct command_flag *flag = command_flag_find(parser->command, name_of(word, name));
	const char *next = parser->at + 1 < parser->count ? parser->words[parser->at + 1] : NULL;
	const char *equals = strchr(word, '=');

	if (!flag && word[1] != '-' && (parser->command->traits & LIKE_KUBECTL)) {
		flag = command_flag_find(parser->command, (char[]){'-', word[1], 0});
		if (flag && flag->value)
			return store(parser, flag, word + 2);
		flag = NULL;
	}
	/* -ojson, as kubectl and etcdctl accept it. */
	if (!flag && word[1] != '-' && !equals && !(parser->command->traits & TAKES_SERVE_FLAGS)) {
		flag = command_flag_find(parser->command, (char[]){'-', word[1], 0});
		if (flag && flag->kind == FLAG_CHOICE && list_contains(flag->value, word + 2))
			return store(parser, flag, word + 2);
		flag = NULL;
	}
	if (!flag && (parser->command->traits & TAKES_SERVE_FLAGS))
		return take_serve_flag(parser, name);
	if (!flag)
		return refuse_word(parser, "unknown flag", name);
	if (equals)
		return store(parser, flag, equals + 1);
	if (takes_next(parser->command, flag, next))
		return store(parser, flag, parser->words[++parser->at]);
	if (flag->value && !flag->is_value_optional)
		return REFUSE(parser, "%s needs a value: %s %s.", name, name, flag->value);
	return store(parser, flag, flag->value ? "" : NULL);
}

static bool take_argument(struct parser *parser)
{
	char *word = parser->words[parser->at];
	struct invocation *call = parser->call;

	if (call->serve_word_count && !(parser->command->traits & CHECKS_SERVE_FLAGS))
		return keep_for_serve(parser, word);
	/* Web pages turn "--" into one long dash; such a flag must not pass for the argument. */
	if (!strncmp(word, "\xe2\x80", 2) && lookalike_in(bytes_of(word, strnlen(word, 3))))
		return REFUSE(parser, "\"%s\" begins with %s. Type the word again.", word,
			      lookalike_in(bytes_of(word, strnlen(word, 3))));
	if (call->argument && (parser->command->traits & RUNS_PROGRAM))
		return REFUSE(parser, "unexpected argument \"%s\". Put -- before the command.",
			      word);
	if (call->argument && (parser->command->traits & LIKE_KUBECTL)) {
		if (call->more_argument_count == INVOCATION_ARGUMENTS_MAX)
			return REFUSE(parser, "there are too many arguments.");
		call->more_arguments[call->more_argument_count++] = word;
		return true;
	}
	if (!parser->command->argument || call->argument || call->serve_word_count)
		return refuse_word(parser, "unexpected argument", word);
	call->argument = word;
	return true;
}

static bool check_required(struct parser *parser)
{
	const char *argument = parser->command->argument;
	const struct command_flag *flag;

	if (argument && argument[0] != '[' && !parser->call->argument)
		return REFUSE(parser, "the argument %s is required.", argument);
	for (size_t i = 0; (flag = command_flag_at(parser->command, i)); i++)
		if (flag->is_required && !invocation_has(parser->call, flag->name))
			return REFUSE(parser, "%s %s is required.", flag->name, flag->value);
	return true;
}

static void take_format(struct invocation *call)
{
	const char *format = invocation_text(call, "--output");

	if (format ? !strcmp(format, "json") : invocation_has(call, "--json"))
		call->format = OUTPUT_JSON;
	else if (format && !strcmp(format, "yaml"))
		call->format = OUTPUT_YAML;
	invocation_remove(call, "--output");
	invocation_remove(call, "--json");
}

bool parse_words(const struct command *command, int word_count, char **words,
		 struct invocation *call)
{
	struct parser parser = {command, call, words, word_count, 0};
	bool has_flags = true;

	call->command = command->name;
	call->request = command->request ? command->request : command->name;
	for (; parser.at < word_count; parser.at++) {
		const char *word = words[parser.at];

		if (!has_flags && call->argument && (command->traits & RUNS_PROGRAM)) {
			call->program = words + parser.at;
			break;
		}
		if (has_flags && !strcmp(word, "--"))
			has_flags = false;
		else if (!(has_flags && is_flag(word) ? take_flag : take_argument)(&parser))
			return false;
	}
	if (!check_required(&parser))
		return false;
	if (!(command->traits & LIKE_KUBECTL))
		take_format(call);
	return true;
}
