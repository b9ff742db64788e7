/* SPDX-License-Identifier: Apache-2.0 */
/* run.c - the path of every command: find it, check its words, locate its data, call its handler.
 */
#include "shim/app/commands/command.h"

#include "shim/app/cli/location.h"
#include "shim/app/cli/ownership.h"
#include "shim/app/commands/completion.h"
#include "shim/app/commands/help.h"
#include "shim/app/commands/parse.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"

#include <errno.h>
#include <string.h>

static int locate(const struct command *command, struct invocation *call)
{
	const struct location_flags flags = {
		.data_dir = invocation_text(call, "--data-dir"),
		.config_file = invocation_text(call, "--config-file"),
		.control_socket = invocation_text(call, "--control-socket"),
		.asks_server = command->traits & ASKS_SERVER,
		.uses_data_dir = command->traits & USES_DATA_DIR,
	};

	invocation_remove(call, "--data-dir");
	invocation_remove(call, "--config-file");
	invocation_remove(call, "--control-socket");
	return location_find(&flags, &call->location);
}

static int run(const struct command *command, int word_count, char **words)
{
	struct invocation call = {0};
	struct ownership ownership;
	int status;

	if (!parse_words(command, word_count, words, &call))
		return EXIT_USAGE;
	if (command->traits & (USES_DATA_DIR | ASKS_SERVER)) {
		status = locate(command, &call);
		if (status)
			return status;
	}
	if (!(command->traits & USES_DATA_DIR))
		return command->run(&call);
	ownership_note(&ownership, call.location.data_dir);
	status = command->run(&call);
	return ownership_restore(&ownership) || status ? status : EXIT_FAILED;
}

/* A failed write to stdout fails the command, because the output may be a token that is now
 * lost. */
static int flush_output(int status)
{
	if ((!fflush(stdout) && !ferror(stdout)) || status)
		return status;
	plain_line(stderr, "kedge: cannot write to standard output: %s", strerror(errno));
	return EXIT_FAILED;
}

int command_main(int word_count, char **words)
{
	const struct command *command;

	if (!word_count) {
		help_print(NULL, stdout);
		return EXIT_USAGE;
	}
	if (!strcmp(words[0], COMPLETION_REQUEST))
		return completion_answer(word_count - 1, words + 1);
	command = parse_command(&word_count, words, false);
	if (!command)
		return EXIT_USAGE;
	if (command->traits & PARSES_ITSELF)
		return command->run_words(word_count, words);
	if (parse_wants_help(word_count, words)) {
		help_print(command, stdout);
		return EXIT_OK;
	}
	if (!command_is_group(command))
		return flush_output(run(command, word_count, words));
	plain_line(stderr, "kedge: `kedge %s` needs a subcommand.", command->name);
	fputc('\n', stderr);
	help_print(command, stderr);
	return EXIT_USAGE;
}
