/* SPDX-License-Identifier: Apache-2.0 */
/* pair.h - the findings of `kedge doctor` about a pair.  Internal to shim/app/doctor. */
#ifndef SHIM_APP_DOCTOR_PAIR_H
#define SHIM_APP_DOCTOR_PAIR_H

#include "shim/app/doctor/doctor.h"

#include <jansson.h>

/* status: the answer of `kedge status --output json`, or NULL. */
void doctor_pair(struct doctor *doctor, const json_t *status);
void doctor_pair_state(struct doctor *doctor); /* of a member that is not running */

#endif
