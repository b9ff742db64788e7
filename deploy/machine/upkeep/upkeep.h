/* SPDX-License-Identifier: Apache-2.0 */
/* upkeep.h - the commands with which systemd looks after the k3s of `kedge setup k3s`.
 *
 * Threads: the main thread.  Errors: each command prints them, and returns an exit status. */
#ifndef DEPLOY_MACHINE_UPKEEP_UPKEEP_H
#define DEPLOY_MACHINE_UPKEEP_UPKEEP_H

#include "deploy/machine/system/k3s_guard.h"
#include "shim/app/cli/invocation.h"
#include "shim/app/config/config.h"

int k3s_prepare_run(const struct invocation *call);
int k3s_network_run(const struct invocation *call);
int k3s_save_run(const struct invocation *call);
int k3s_renew_run(const struct invocation *call);

/* Returns false, and an exit status, unless root runs the command on a machine with a guard. */
bool upkeep_begin(int *ret_status);
/* Loads the configuration of the service.  End with config_fini() in any case. */
bool upkeep_load_config(struct config *config);
/* Whether the checks expect k3s to start again.  If not, it prints the cause. */
bool upkeep_may_restart(bool needs_peer);
/* Keeps a copy of the token that k3s has written.  Older snapshots need older tokens. */
bool upkeep_keep_server_token(const struct k3s_server *k3s);

#endif
