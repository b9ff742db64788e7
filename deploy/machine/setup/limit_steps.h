/* SPDX-License-Identifier: Apache-2.0 */
/* limit_steps.h - --hub-manages, with which a site limits its hub (sync/core/rules/hub_limit.h).
 *
 * Only the flag changes or ends a limit that a machine has.  Threads and errors: see setup.h. */
#ifndef DEPLOY_MACHINE_SETUP_LIMIT_STEPS_H
#define DEPLOY_MACHINE_SETUP_LIMIT_STEPS_H

#include "deploy/machine/setup/machine_plan.h"

/* Adds the rule file and the manifests of the namespaces, and says what the choice means.  Write
 * these files before the machine joins, so that no interruption leaves a site without its limit. */
bool limit_steps_describe(struct setup *setup, const struct machine_plan *plan,
			  struct managed_files *files);
/* On a replacement machine that is in sync, approves the site's objects that the limit holds. */
bool limit_steps_restore(struct setup *setup, const struct machine_plan *plan);

#endif
