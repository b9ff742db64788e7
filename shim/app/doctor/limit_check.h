/* SPDX-License-Identifier: Apache-2.0 */
/* limit_check.h - checks what a site lets its hub manage (sync/rules/hub_limit.h).
 *
 * Threads: see survey.h. */
#ifndef SHIM_APP_DOCTOR_LIMIT_CHECK_H
#define SHIM_APP_DOCTOR_LIMIT_CHECK_H

#include "shim/app/doctor/kube_api.h"
#include "shim/app/doctor/survey.h"
#include "sync/rules/hub_limit.h"

/* Reads the list in the rule file, or "".  Returns false, with "", if the file cannot be loaded. */
bool limit_read(const struct config *config, char list[HUB_LIMIT_BYTES]);
/* `api` is NULL if Kubernetes is not ready. */
void limit_check_machine(const struct machine_survey *survey, const struct kube_api *api);

#endif
