/* SPDX-License-Identifier: Apache-2.0 */
/* problem_findings.h - shows problems (shim/output/problems.h) as findings of the doctor. */
#ifndef DEPLOY_MACHINE_DOCTOR_PROBLEM_FINDINGS_H
#define DEPLOY_MACHINE_DOCTOR_PROBLEM_FINDINGS_H

#include "shim/app/config/findings.h"
#include "shim/output/problems.h"

/* `subject` is used unless the problem has its own. */
void problem_findings_add(struct findings *findings, const struct problem *problem,
			  const char *subject);
/* Adds all problems in the JSON of `kedge status`, except for the doctor's own earlier findings. */
void problem_findings_add_status(struct findings *findings, const json_t *status);

#endif
