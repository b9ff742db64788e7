/* SPDX-License-Identifier: Apache-2.0 */
/* limit_check.h - checks what a site lets its hub manage (sync/core/rules/hub_limit.h).
 *
 * Threads: see survey.h. */
#ifndef DEPLOY_MACHINE_DOCTOR_LIMIT_CHECK_H
#define DEPLOY_MACHINE_DOCTOR_LIMIT_CHECK_H

#include "deploy/machine/doctor/kube_api.h"
#include "deploy/machine/doctor/survey.h"
#include "sync/core/rules/hub_limit.h"

/* Reads the list in the rule file, or "".  Returns false, with "", if the file cannot be loaded. */
bool limit_read(const struct config *config, char list[HUB_LIMIT_BYTES]);
/* `api` is NULL if Kubernetes is not ready. */
void limit_check_machine(const struct machine_survey *survey, const struct kube_api *api);

#endif
