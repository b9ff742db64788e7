/* SPDX-License-Identifier: Apache-2.0 */
/* service_check.h - checks that the server would start again, and finds out why it is down.
 *
 * Threads: see survey.h. */
#ifndef DEPLOY_MACHINE_DOCTOR_SERVICE_CHECK_H
#define DEPLOY_MACHINE_DOCTOR_SERVICE_CHECK_H

#include "deploy/machine/doctor/survey.h"
#include "deploy/machine/system/systemctl.h"

/* A text is NULL or empty if there is none. */
struct outage_facts {
	enum unit_state unit;
	const char *result; /* systemd's word for the end of the last run, such as "oom-kill" */
	int exit_status;
	bool has_process;
	bool disk_hangs;
	bool is_read_only;
	bool is_full;
	const char *config_error;
	const char *file_error;	  /* in the data directory */
	const char *last_failure; /* in the server's own words */
};

/* Adds one finding about a server that does not respond.  Pure. */
void outage_judge(const struct outage_facts *facts, struct findings *findings);

/* Needs survey->status. */
void service_check(const struct machine_survey *survey);
/* Only checks that the installed service can read its configuration files. */
void service_check_access(const struct machine_survey *survey);

#endif
