/* SPDX-License-Identifier: Apache-2.0 */
/* pair.h - the findings of `kedge doctor` about a pair.  Internal to deploy/machine/doctor. */
#ifndef DEPLOY_MACHINE_DOCTOR_PAIR_H
#define DEPLOY_MACHINE_DOCTOR_PAIR_H

#include "deploy/machine/doctor/doctor.h"

#include <jansson.h>

/* status: the answer of `kedge status --output json`, or NULL. */
void doctor_pair(struct doctor *doctor, const json_t *status);
void doctor_pair_state(struct doctor *doctor); /* of a member that is not running */

#endif
