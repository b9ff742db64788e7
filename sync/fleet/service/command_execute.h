/* SPDX-License-Identifier: Apache-2.0 */
/* command_execute.h - executes `kedge fleet status`, `approve`, `reset`, `remove` or `recover` on
 * the store, for the command line or for a remote user.  Changes are audited, and so is a remote
 * user's --replaced.
 *
 * Threads: the client's. */
#ifndef SYNC_FLEET_SERVICE_COMMAND_EXECUTE_H
#define SYNC_FLEET_SERVICE_COMMAND_EXECUTE_H

#include "shim/app/cli/invocation.h"
#include "sync/etcd/client.h"

#include <jansson.h>

struct command_result {
	json_t *report; /* as --output json prints it, or NULL; the caller releases it */
	char problem[STORE_PROBLEM_BYTES]; /* why the report is missing or incomplete, or "" */
	bool has_store_failed;
};

/* user: the name that the fleet API server has authenticated, or NULL for the command line. */
struct command_result command_execute(struct etcd_client *etcd, const struct invocation *call,
				      const char *user);

#endif
