/* SPDX-License-Identifier: Apache-2.0 */
/* server_status.h - `kedge status`, for commands that otherwise work on files. */
#ifndef SHIM_APP_COMMANDS_SERVER_STATUS_H
#define SHIM_APP_COMMANDS_SERVER_STATUS_H

#include "shim/app/cli/invocation.h"

#include <jansson.h>

/* The caller releases the result.  NULL: the server is not running or does not answer. */
json_t *server_status_read(const struct location *location);
/* Returns a new object with the field hub-addresses of each site that has it, by name. */
json_t *server_status_address_states(const json_t *status);
/* Whether a server accepts connections on the control socket. */
bool server_status_is_listening(const struct location *location);
/* Prints a warning if a token that was created here does not work yet. */
void server_status_warn_if_no_hub(const struct location *location);

#endif
