/* SPDX-License-Identifier: Apache-2.0 */
/* suggest.h - finds the command or flag that a mistyped word probably stands for. */
#ifndef SHIM_APP_COMMANDS_SUGGEST_H
#define SHIM_APP_COMMANDS_SUGGEST_H

#include "shim/app/commands/command.h"

/* The full name of a command in `group` (NULL: in any group); NULL: none is similar. */
const char *suggest_command(const struct command *group, const char *word);
/* Leading dashes of the word are ignored.  NULL: no flag of the command is similar. */
const char *suggest_flag(const struct command *command, const char *word);

#endif
