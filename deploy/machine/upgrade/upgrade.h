/* SPDX-License-Identifier: Apache-2.0 */
/* upgrade.h - `kedge upgrade`: installs the version of kedge that the hub requests.
 *
 * Threads: the main thread.  Errors: each command prints them, and returns an exit status. */
#ifndef DEPLOY_MACHINE_UPGRADE_UPGRADE_H
#define DEPLOY_MACHINE_UPGRADE_UPGRADE_H

#include "shim/app/cli/invocation.h"

int upgrade_run(const struct invocation *call);
int upgrade_check_run(const struct invocation *call);
int upgrade_status_run(const struct invocation *call);

#endif
