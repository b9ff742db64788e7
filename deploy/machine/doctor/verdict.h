/* SPDX-License-Identifier: Apache-2.0 */
/* verdict.h - names the problem of a finding, and passes findings between processes.
 *
 * Ownership: texts are copied.  Threads: any. */
#ifndef DEPLOY_MACHINE_DOCTOR_VERDICT_H
#define DEPLOY_MACHINE_DOCTOR_VERDICT_H

#include "shim/app/config/findings.h"
#include "shim/base/problem_table.h"

/* The timer runs every 25 s.  Each grace period ends shortly before one of its runs. */
#define GRACE_RESTART_S 15 /* two runs; kedge or keepalived restarts faster */
#define GRACE_CHANGE_S 65  /* an operator finishes a change, or the virtual IP settles */
#define GRACE_BOOT_S 115   /* Kubernetes starts; the hub is still informed within 180 s */
#define GRACE_SETUP_S 1800 /* an operator installs k3s after `kedge setup` */

/* The second argument of findings_report(). */
#define VERDICT(problem, about, grace, remedy) \
	(&(struct finding){.level = FINDING_WRONG, .alert = problem_kinds[PROBLEM_##problem].name, \
			   .subject = (about), .grace_s = (grace), .mend = (remedy)})

/* The same for an error that explains other findings. */
#define ROOT_CAUSE(about, remedy) \
	(&(struct finding){.level = FINDING_WRONG, .subject = (about), .mend = (remedy), \
			   .is_cause = true})

/* Returns an array that the caller releases. */
json_t *verdicts_encode(const struct findings *findings);
/* Adds the findings of such an array, which may be NULL. */
void verdicts_decode(const json_t *array, struct findings *findings);

#endif
