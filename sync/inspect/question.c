/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/inspect/question.h"

#include "sync/limits.h"
#include "sync/rules/kind.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct reading {
	struct question *question;
	const char *const *words;
	size_t count;
	size_t at;
	char *problem;
};

__attribute__((format(printf, 2, 3))) static bool fail(struct reading *reading, const char *format,
						       ...)
{
	va_list args;

	va_start(args, format);
	vsnprintf(reading->problem, QUESTION_PROBLEM_BYTES, format, args);
	va_end(args);
	return false;
}

/* --flag VALUE and --flag=VALUE. */
static bool take_value(struct reading *reading, const char *flag, const char **ret_value)
{
	const char *word = reading->words[reading->at];
	size_t size = strlen(flag);

	if (strncmp(word, flag, size) != 0 || (word[size] && word[size] != '='))
		return false;
	if (word[size] == '=') {
		*ret_value = word + size + 1;
		return true;
	}
	if (reading->at + 1 == reading->count)
		return false;
	*ret_value = reading->words[++reading->at];
	return true;
}

static bool read_form(struct reading *reading, const char *word)
{
	if (!strcmp(word, "json"))
		reading->question->form = OUT_JSON;
	else if (!strcmp(word, "text"))
		reading->question->form = OUT_TEXT;
	else
		return fail(reading, "--output must be json or text, not \"%.64s\"", word);
	return true;
}

static bool read_limit(struct reading *reading, const char *word)
{
	char *end;
	unsigned long number = strtoul(word, &end, 10);

	if (*word < '0' || *word > '9' || *end || !number || number > INSPECT_LIMIT_MAX)
		return fail(reading, "--limit must be a number from 1 to %d, not \"%.64s\"",
			    INSPECT_LIMIT_MAX, word);
	reading->question->limit = number;
	return true;
}

static bool read_profile(struct reading *reading, const char *word)
{
	reading->question->profile = word;
	return !strcmp(word, "twin") || !strcmp(word, "shared") ||
	       fail(reading, "--profile must be twin or shared, not \"%.64s\"", word);
}

static bool read_flag(struct reading *reading)
{
	struct question *question = reading->question;
	const char *word = reading->words[reading->at], *value;
	const struct {
		const char *flag;
		const char **into;
	} texts[] = {
		{"--namespace", &question->namespace},
		{"-n", &question->namespace},
		{"--kind", &question->kind},
		{"--from", &question->from},
		{"--take", &question->take},
		{"--column", &question->column},
		{"--file", &question->file},
		{"--site", &question->site},
		{"--id", &question->id},
	};

	if (take_value(reading, "--output", &value) || take_value(reading, "-o", &value))
		return read_form(reading, value);
	if (take_value(reading, "--limit", &value))
		return read_limit(reading, value);
	if (take_value(reading, "--profile", &value))
		return read_profile(reading, value);
	for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++)
		if (take_value(reading, texts[i].flag, texts[i].into))
			return true;
	if (!strcmp(word, "--all"))
		question->all = true;
	else if (!strcmp(word, "--full"))
		question->full = true;
	else if (!strcmp(word, "--dry-run"))
		question->is_dry_run = true;
	else if (!strcmp(word, "--json"))
		question->form = OUT_JSON;
	else
		return fail(reading, "\"%.64s\" is not a flag of this command, or lacks its value",
			    word);
	return true;
}

static bool read_word(struct reading *reading)
{
	struct question *question = reading->question;
	const char *word = reading->words[reading->at];

	if (word[0] == '-' && word[1])
		return read_flag(reading);
	if (!question->verb)
		question->verb = word;
	else if (!question->action)
		question->action = word;
	else if (!question->subject)
		question->subject = word;
	else
		return fail(reading, "unexpected argument \"%.64s\"", word);
	return true;
}

/* Nothing would be found, which looks as if all were well.  Custom resources have other names. */
static bool kind_may_be(struct reading *reading, const char *name)
{
	struct bytes kind = bytes_of_string(name);
	const struct kind *near = NULL;

	if (!kind_find(kind) && !strpbrk(name, "./*"))
		near = kind_near(kind);
	return !near || fail(reading,
			     "unknown kind %.64s: did you mean %.*s? Write a custom resource as"
			     " PLURAL.GROUP",
			     name, (int)strcspn(near->names, " "), near->names);
}

bool question_read(const char *const *words, size_t count, struct question *ret_question,
		   char problem[QUESTION_PROBLEM_BYTES])
{
	struct reading reading = {ret_question, words, count, 0, problem};

	*ret_question = (struct question){.limit = INSPECT_LIMIT_DEFAULT};
	if (count > INSPECT_WORDS_MAX)
		return fail(&reading, "a request may have at most %d words", INSPECT_WORDS_MAX);
	for (; reading.at < count; reading.at++)
		if (!read_word(&reading))
			return false;
	if (ret_question->kind && !kind_may_be(&reading, ret_question->kind))
		return false;
	return ret_question->verb || fail(&reading, "the request names no command");
}
