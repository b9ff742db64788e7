/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/commands/completion.h"

#include "shim/app/cli/verb.h"
#include "shim/app/commands/parse.h"
#include "shim/app/config/options.h"
#include "shim/base/exit.h"

#include <stdio.h>
#include <string.h>

static const struct {
	const char *shell;
	const char *script;
} scripts[] = {
	{"bash", "# SPDX-License-Identifier: Apache-2.0\n"
		 "# bash completion for kedge\n"
		 "_kedge() {\n"
		 "\tlocal words=(\"${COMP_WORDS[@]:1:COMP_CWORD}\")\n"
		 "\tmapfile -t COMPREPLY < <(\"${COMP_WORDS[0]}\" " COMPLETION_REQUEST
		 " \"${words[@]}\" 2>/dev/null | cut -f1)\n"
		 "}\n"
		 "complete -o default -F _kedge kedge\n"},
	{"zsh",
	 "#compdef kedge\n"
	 "# SPDX-License-Identifier: Apache-2.0\n"
	 "_kedge() {\n"
	 "\tlocal -a found\n"
	 "\tfound=(${(f)\"$($words[1] " COMPLETION_REQUEST
	 " \"${(@)words[2,CURRENT]}\" 2>/dev/null)\"})\n"
	 "\tfound=(${found/$'\\t'/:})\n"
	 "\tif (( $#found )); then _describe kedge found; else compset -P '--*='; _files; fi\n"
	 "}\n"
	 "if [[ $funcstack[1] == _kedge ]]; then _kedge; else compdef _kedge kedge; fi\n"},
	{"fish", "# SPDX-License-Identifier: Apache-2.0\n"
		 "# fish completion for kedge\n"
		 "function __kedge_complete\n"
		 "\tset -l words (commandline -opc)\n"
		 "\tset -l prefix (commandline -ct)\n"
		 "\t$words[1] " COMPLETION_REQUEST " $words[2..] \"$prefix\" 2>/dev/null\n"
		 "end\n"
		 "complete -c kedge -n 'count (__kedge_complete) >/dev/null' -f"
		 " -a '(__kedge_complete)'\n"},
};

#define SHELL_COUNT (sizeof(scripts) / sizeof(*scripts))

int completion_run(const struct invocation *call)
{
	for (size_t i = 0; i < SHELL_COUNT; i++)
		if (!strcmp(call->argument, scripts[i].shell)) {
			fputs(scripts[i].script, stdout);
			return EXIT_OK;
		}
	return verb_usage_error(call, "the shell must be bash, zsh or fish, not \"%s\".",
				call->argument);
}

/* --- candidates ------------------------------------------------------------------------------- */

static void offer(const char *prefix, const char *word, const char *description)
{
	const char *end = strstr(description, ". ");

	if (!strncmp(word, prefix, strlen(prefix)))
		printf("%s\t%.*s\n", word,
		       (int)(end ? (size_t)(end - description) : strlen(description)), description);
}

static void offer_commands(const char *prefix, const struct command *group)
{
	const struct command *command;

	for (size_t i = 0; (command = command_at(i)); i++)
		if (command_word_in(command, group))
			offer(prefix, command_word_in(command, group), command->summary);
}

static void offer_choices(const char *prefix, const char *choices)
{
	char list[128], *rest = list, *word;

	snprintf(list, sizeof(list), "%s", choices);
	while ((word = strsep(&rest, "|")))
		offer(prefix, word, "");
}

static void offer_flags(const char *prefix, const struct command *command)
{
#define SERVE_FLAG(flag, field, kind, fallback, help) {"--" flag, help},
	static const char *const serve_flags[][2] = {SERVE_OPTIONS(SERVE_FLAG)};
#undef SERVE_FLAG
	const struct command_flag *flag;

	for (size_t i = 0; (flag = command_flag_at(command, i)); i++)
		if (flag->help)
			offer(prefix, flag->name, flag->help);
	if (command->traits & TAKES_SERVE_FLAGS)
		for (size_t i = 0; i < sizeof(serve_flags) / sizeof(*serve_flags); i++)
			offer(prefix, serve_flags[i][0], serve_flags[i][1]);
}

int completion_answer(int word_count, char **words)
{
	const char *prefix = word_count ? words[--word_count] : "";
	bool is_help = word_count && !strcmp(words[0], "help");
	const struct command_flag *flag = NULL;
	const struct command *command;

	words += is_help;
	word_count -= is_help;
	if (!word_count) {
		offer_commands(prefix, NULL);
		return EXIT_OK;
	}
	command = parse_command(&word_count, words, true);
	if (!command)
		return EXIT_OK;
	if (word_count > 1 && !strcmp(words[word_count - 1], "=")) /* bash splits words there */
		word_count--;
	if (word_count)
		flag = command_flag_find(command, words[word_count - 1]);
	if (flag && flag->value && !flag->is_value_optional) {
		if (strchr(flag->value, '|'))
			offer_choices(prefix, flag->value);
	} else if (command_is_group(command)) {
		offer_commands(prefix, command);
	} else if (prefix[0] == '-' || (!command->argument && !word_count && !is_help)) {
		offer_flags(prefix, command);
	} else if (command->run == completion_run) {
		offer_choices(prefix, command->argument);
	}
	return EXIT_OK;
}
