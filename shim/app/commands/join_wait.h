/* SPDX-License-Identifier: Apache-2.0 */
/* join_wait.h - `kedge join --wait`: joins a hub without an operator.
 *
 * The steps are to join, to restart the installed service, and to delete the token file.  The file
 * goes last, so kedge-join.service runs again after any interruption, and skips the finished steps.
 * Threads: the caller must be the only one. */
#ifndef SHIM_APP_COMMANDS_JOIN_WAIT_H
#define SHIM_APP_COMMANDS_JOIN_WAIT_H

#include "shim/app/cli/invocation.h"
#include "sync/enrol/join.h"

struct joined_site {
	struct enrol_identity identity;
	bool needs_restart; /* systemd does not manage the server */
};

/* Retries for as long as the token file exists.  Returns an exit status. */
int join_wait(const struct invocation *call, struct joined_site *site);

#endif
