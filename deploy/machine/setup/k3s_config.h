/* SPDX-License-Identifier: Apache-2.0 */
/* k3s_config.h - the settings that `kedge setup k3s` gives to k3s.
 *
 * Threads and errors: see setup.h. */
#ifndef DEPLOY_MACHINE_SETUP_K3S_CONFIG_H
#define DEPLOY_MACHINE_SETUP_K3S_CONFIG_H

#include "deploy/machine/setup/machine_plan.h"

/* Fills in the plan's k3s server and control plane.  Fails if k3s has another datastore. */
bool k3s_config_plan(const struct setup *setup, struct machine_plan *plan);
/* Adds the files of k3s, and says what their settings cost. */
bool k3s_config_describe(struct setup *setup, const struct machine_plan *plan,
			 struct managed_files *files);
/* Enables the timer that restarts k3s before its certificates expire. */
bool k3s_enable_renewal(struct setup *setup);
/* Whether k3s is running, and was started with the settings that are among these files. */
bool k3s_runs_with(const struct managed_files *files);
/* Whether leader elections are off in k3s's files or in the running k3s.  It prints nothing. */
bool k3s_lacks_elections(char problem[PROBLEM_BYTES]);

#endif
