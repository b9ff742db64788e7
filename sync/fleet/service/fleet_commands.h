/* SPDX-License-Identifier: Apache-2.0 */
/* fleet_commands.h - the commands of `kedge fleet` that are clients. */
#ifndef SYNC_FLEET_SERVICE_FLEET_COMMANDS_H
#define SYNC_FLEET_SERVICE_FLEET_COMMANDS_H

#include "shim/app/cli/invocation.h"

int fleet_status_run(const struct invocation *call);
int fleet_approve_run(const struct invocation *call);
int fleet_kubeconfig_run(const struct invocation *call);
int fleet_recover_run(const struct invocation *call);
int fleet_reset_run(const struct invocation *call);
int fleet_remove_run(const struct invocation *call);

#endif
