/* SPDX-License-Identifier: Apache-2.0 */
/* shop_check.h - runs the checks of the service, of Kubernetes and of the failover.
 *
 * Threads: see survey.h. */
#ifndef DEPLOY_MACHINE_DOCTOR_SHOP_CHECK_H
#define DEPLOY_MACHINE_DOCTOR_SHOP_CHECK_H

#include "deploy/machine/doctor/survey.h"

/* Sets survey->status, and adds the findings. */
void shop_check(struct machine_survey *survey);

#endif
