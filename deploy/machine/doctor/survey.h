/* SPDX-License-Identifier: Apache-2.0 */
/* survey.h - what the checks of the service, of Kubernetes and of the failover share in one run.
 *
 * Each check collects facts, and passes them to a pure function that adds the findings.  No check
 * writes to a disk, or connects to kedge's client port, which would start a stopped service.
 *
 * Ownership: set the first five fields, call survey_begin(), and end with survey_fini().
 * Threads: the caller must be the only one. */
#ifndef DEPLOY_MACHINE_DOCTOR_SURVEY_H
#define DEPLOY_MACHINE_DOCTOR_SURVEY_H

#include "deploy/machine/doctor/service_user.h"
#include "deploy/machine/system/k3s_guard.h"
#include "shim/app/config/config.h"

#define CHECK_TIMER "kedge-check.timer"
/* `kedge setup k3s` writes this file. */
#define SITE_OPTIONS_FILE "/etc/kedge/setup-options"

struct machine_survey {
	const struct config *config;
	const struct findings *config_errors; /* NULL: the caller could load the configuration */
	void (*preflight)(const struct config *config, struct findings *findings);
	struct findings *findings;
	json_t *memory; /* kept between the runs of `kedge doctor --record`; otherwise NULL */

	bool is_service; /* the configuration is that of the installed service */
	bool is_set_up;	 /* by `kedge setup k3s` */
	json_t *units;	 /* see systemctl_show() */
	struct service_user user;
	json_t *status; /* see survey_ask_server() */
};

void survey_begin(struct machine_survey *survey);
void survey_fini(struct machine_survey *survey);

/* Returns "revision", "peers", "problems", "pair-status", "version", "role" and "database-bytes" of
 * the status, or NULL if the server does not respond.  The caller releases the result. */
json_t *survey_ask_server(const struct machine_survey *survey);
bool survey_is_serving(const struct machine_survey *survey);
void survey_control_socket(const struct config *config, char *path, size_t path_bytes);

/* An expensive step, whose result later runs reuse. */
struct survey_step {
	const char *name;
	const char *inputs; /* a text that changes when the result is likely to change */
	int age_max_s;
	json_t *(*run)(void *context);
	void *context;
};

/* Returns the result, which the caller releases, or NULL if the step has failed.  After a change of
 * the inputs or a first failure, the step runs at intervals that double up to `age_max_s`. */
json_t *survey_cached(json_t *memory, const struct survey_step *step, int64_t now_s);

#endif
