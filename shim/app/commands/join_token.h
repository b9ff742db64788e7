/* SPDX-License-Identifier: Apache-2.0 */
/* join_token.h - reads the token of `kedge join`, and makes one attempt with it.
 *
 * Errors: cause and remedy in problem[]. */
#ifndef SHIM_APP_COMMANDS_JOIN_TOKEN_H
#define SHIM_APP_COMMANDS_JOIN_TOKEN_H

#include "shim/app/cli/invocation.h"
#include "sync/enrol/token.h"

enum err join_token_read(const char *path, struct token *ret_token,
			 char problem[ENROL_PROBLEM_BYTES]);
/* Reads the argument or --token-file, applies --hub, and fills in the name of a batch token. */
enum err join_token_load(const struct invocation *call, struct token *token,
			 char problem[ENROL_PROBLEM_BYTES]);
/* Calls enrol_join(), and leaves an audit entry. */
enum err join_token_use(const struct invocation *call, const struct token *token,
			char problem[ENROL_PROBLEM_BYTES]);
/* Keeps the other member of a pair from undoing a change of the identity. */
void join_protect_in_pair(const char *data_dir);

#endif
