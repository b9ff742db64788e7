/* SPDX-License-Identifier: Apache-2.0 */
/* lasting.h - selects the findings that have outlasted their grace periods, for a machine's report.
 *
 * The functions have no effects except on their arguments.  Threads: any. */
#ifndef DEPLOY_MACHINE_DOCTOR_LASTING_H
#define DEPLOY_MACHINE_DOCTOR_LASTING_H

#include "shim/app/config/findings.h"

struct lasting {
	int64_t now_s;
	const json_t *previous; /* `since` of the previous run, or NULL */
	json_t *since;	  /* an object that gets the time at which each finding first appeared */
	json_t *reported; /* an array that gets findings in the form of machine_report.h */
};

void lasting_add_findings(const struct lasting *lasting, const struct findings *findings);
/* Adds the server's own problems from its status, which may be NULL. */
void lasting_add_problems(const struct lasting *lasting, const json_t *status,
			  const char *data_dir);

/* Ends a run.  One good run does not restart a long grace period.  If the server has not responded
 * but is not reported as down yet, the run is inconclusive: the findings in `last_reported` stay,
 * and the result is true. */
bool lasting_finish(const struct lasting *lasting, bool has_status, const json_t *last_reported);

#endif
