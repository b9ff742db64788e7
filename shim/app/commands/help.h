/* SPDX-License-Identifier: Apache-2.0 */
/* help.h - the help text, and the command table as JSON for the generators in deploy/man. */
#ifndef SHIM_APP_COMMANDS_HELP_H
#define SHIM_APP_COMMANDS_HELP_H

#include "shim/app/commands/command.h"

#include <stdio.h>

/* NULL: the list of all commands. */
void help_print(const struct command *command, FILE *to);
/* `kedge help [COMMAND]`. */
int help_main(int word_count, char **words);

#endif
