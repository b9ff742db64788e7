/* SPDX-License-Identifier: Apache-2.0 */
/* setup_check.h - names what `kedge setup k3s` of this release would add to a machine.
 *
 * An upgrade of the package changes no setting of k3s or keepalived.  Threads: see survey.h. */
#ifndef DEPLOY_MACHINE_DOCTOR_SETUP_CHECK_H
#define DEPLOY_MACHINE_DOCTOR_SETUP_CHECK_H

#include "deploy/machine/doctor/survey.h"

#define KEEPALIVED_UNIT_DROP_IN "/etc/systemd/system/keepalived.service.d/50-kedge.conf"

void setup_check(const struct machine_survey *survey);

#endif
