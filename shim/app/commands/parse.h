/* SPDX-License-Identifier: Apache-2.0 */
/* parse.h - checks a command line against the command table, before anything runs.
 *
 * A flag takes its value as "--flag value" or "--flag=value".  A boolean takes the next word only
 * if that is "true" or "false".  Flags may come before the subcommand; "--" ends them.
 * Errors: one line on stderr, with a suggestion where there is one. */
#ifndef SHIM_APP_COMMANDS_PARSE_H
#define SHIM_APP_COMMANDS_PARSE_H

#include "shim/app/commands/command.h"

/* Finds the command and removes its name from the words.  Returns the group if the words name no
 * subcommand, and NULL if they name an unknown command, which is reported unless `is_quiet`. */
const struct command *parse_command(int *word_count, char **words, bool is_quiet);
/* Whether --help or -h is among the words. */
bool parse_wants_help(int word_count, char *const *words);
/* Fills the argument, the flags and the output format of a zeroed invocation. */
bool parse_words(const struct command *command, int word_count, char **words,
		 struct invocation *call);

#endif
