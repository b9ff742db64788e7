/* SPDX-License-Identifier: Apache-2.0 */
/* virtual_ip_check.h - checks that no other device uses the virtual IP or its VRRP ID.
 *
 * Threads and errors: see setup.h.  Limits: a device that is switched off is not found. */
#ifndef DEPLOY_MACHINE_SETUP_VIRTUAL_IP_CHECK_H
#define DEPLOY_MACHINE_SETUP_VIRTUAL_IP_CHECK_H

#include "deploy/machine/setup/machine_plan.h"

/* Compares the plan with the files of the last run, so call it before they are replaced. */
bool virtual_ip_check_free(struct setup *setup, const struct machine_plan *plan);

#endif
