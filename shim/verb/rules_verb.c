/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/verb/verb.h"

#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "shim/base/small_file.h"
#include "sync/inspect/question.h"
#include "sync/inspect/rules_verbs.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

static const char usage[] =
	"Usage:\n"
	"  kedge rules check FILE\n"
	"      Whether the rule file is right, and this side's gates as they were read; else\n"
	"      where and what is wrong.\n"
	"  kedge rules explain KEY [--file FILE | --profile twin|shared]\n"
	"      Which row holds for a key, who wins each field, and why.\n"
	"      KEY: deployments/shop/web, or a whole key: /registry/pods/shop/web-1\n"
	"  kedge rules show [--file FILE | --profile twin|shared]\n"
	"      The whole table, in the order in which rows are looked at.\n"
	"\n"
	"  --output json   for programs\n"
	"Without --file it is the built-in table of the profile, twin if none is said.\n";

/* --- the table -------------------------------------------------------------------------------- */

static bool read_file(const char *path, struct buffer *text)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	int error = small_file_take(fd, text);

	if (error == EFBIG)
		plain_line(stderr, "kedge rules: %s is larger than %d bytes, no rule file is", path,
			   RULES_FILE_BYTES_MAX);
	else if (error)
		plain_line(stderr, "kedge rules: %s cannot be %s: %s", path,
			   fd < 0 ? "opened" : "read", strerror(error));
	return !error;
}

static enum err parse_file(const char *path, struct rules **ret_rules)
{
	struct buffer text = BUFFER_INIT(RULES_FILE_BYTES_MAX);
	char problem[RULES_PROBLEM_BYTES];
	enum err e = read_file(path, &text) ? ERR_OK : ERR_KEY_NOT_FOUND;

	if (!e) {
		e = rules_parse(buffer_bytes(&text), ret_rules, problem);
		if (e)
			plain_line(stderr, "kedge rules: %s: %s", path,
				   e == ERR_MALFORMED ? problem : err_text(e));
	}
	buffer_fini(&text);
	return e;
}

static enum err load(const struct question *question, struct rules **ret_rules)
{
	if (question->file)
		return parse_file(question->file, ret_rules);
	return rules_builtin(question->profile && !strcmp(question->profile, "shared")
				     ? PROFILE_SHARED
				     : PROFILE_TWIN,
			     ret_rules);
}

/* --- answers ---------------------------------------------------------------------------------- */

static int answer(const struct question *question,
		  void (*tell)(const struct question *question, const struct rules *rules,
			       struct out *out))
{
	struct rules *rules = NULL;
	struct out out;
	enum err e;

	if (load(question, &rules))
		return EXIT_FAILED;
	out_init(&out);
	tell(question, rules, &out);
	e = verb_print(&out, question->form);
	rules_free(rules);
	return e ? verb_fail("rules", err_text(e)) : EXIT_OK;
}

static void tell_right(const struct question *question, const struct rules *rules, struct out *out)
{
	uint8_t hash[RULES_HASH_BYTES];
	char text[2 * RULES_HASH_BYTES + 1];
	size_t rows = 0;
	enum err e = rules_hash(rules, hash);

	if (e) {
		out->err = e;
		return;
	}
	for (size_t i = 0; i < RULES_HASH_BYTES; i++)
		snprintf(text + 2 * i, 3, "%02x", hash[i]);
	while (rules_row(rules, rows))
		rows++;
	out_format(out, "file", "%s", question->file);
	out_truth(out, "right", true);
	out_bytes(out, "profile", bytes_of_string(rules_profile_words[rules_profile_of(rules)]));
	out_number(out, "rows", (int64_t)rows);
	out_bytes(out, "hash", bytes_of_string(text));
	rules_out_doubts(rules, out);
	rules_out_gates(rules, out);
}

static void tell_key(const struct question *question, const struct rules *rules, struct out *out)
{
	struct arena arena;
	struct bytes key;

	arena_init(&arena, MIB);
	if (rules_key_of_text(rules, question->subject, &arena, &key))
		rules_out_key(rules, key, out);
	else
		out->err = fault(ERR_NOMEM, "a key");
	arena_fini(&arena);
}

static void tell_table(const struct question *question, const struct rules *rules, struct out *out)
{
	(void)question;
	rules_out_table(rules, out);
}

int rules_main(int arg_count, char **args)
{
	char problem[QUESTION_PROBLEM_BYTES];
	const char *words[INSPECT_WORDS_MAX] = {"rules"};
	struct question question;

	if (verb_wants_help(arg_count, args))
		return verb_usage(usage, EXIT_OK);
	if (arg_count + 1 > INSPECT_WORDS_MAX)
		return verb_usage(usage, EXIT_USAGE);
	for (int i = 0; i < arg_count; i++)
		words[i + 1] = args[i];
	if (!question_read(words, (size_t)arg_count + 1, &question, problem)) {
		plain_line(stderr, "kedge rules: %s", problem);
		return EXIT_USAGE;
	}
	if (question.action && !strcmp(question.action, "check") && question.subject) {
		question.file = question.subject;
		return answer(&question, tell_right);
	}
	if (question.action && !strcmp(question.action, "explain") && question.subject)
		return answer(&question, tell_key);
	if (question.action && !strcmp(question.action, "show") && !question.subject)
		return answer(&question, tell_table);
	return verb_usage(usage, EXIT_USAGE);
}
