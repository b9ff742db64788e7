/* SPDX-License-Identifier: Apache-2.0 */
/* completion.h - shell completion.
 *
 * The script for each shell only calls `kedge __complete WORD... PREFIX`, so it stays correct
 * across upgrades.  The answer has one line per candidate: the word, a tab and a description.  If
 * there is no candidate, the script completes file names. */
#ifndef SHIM_APP_COMMANDS_COMPLETION_H
#define SHIM_APP_COMMANDS_COMPLETION_H

#include "shim/app/cli/invocation.h"

#define COMPLETION_REQUEST "__complete"

/* `kedge completion SHELL`. */
int completion_run(const struct invocation *call);
int completion_answer(int word_count, char **words);

#endif
