/* SPDX-License-Identifier: Apache-2.0 */
/* pair_changes.h - the steps of `kedge setup k3s` that give an existing pair new addresses or
 * another policy.  Each step does nothing if the pair already agrees with the plan.
 *
 * Threads and errors: see setup.h. */
#ifndef DEPLOY_MACHINE_SETUP_PAIR_CHANGES_H
#define DEPLOY_MACHINE_SETUP_PAIR_CHANGES_H

#include "deploy/machine/setup/machine_plan.h"

/* Chooses this machine's addresses and the policy, also for a new pair. */
bool pair_changes_plan(struct setup *setup, struct machine_plan *plan);
/* Whether this run gives a member a new address for itself or its peer. */
bool pair_changes_address(const struct setup *setup, const struct machine_plan *plan);
/* Makes the changes that need no peer.  kedge must be running. */
bool pair_changes_begin(struct setup *setup, const struct machine_plan *plan);
/* Makes the other changes.  keepalived must be running, because the members may need the virtual IP
 * to find each other. */
bool pair_changes_finish(struct setup *setup, const struct machine_plan *plan);

#endif
