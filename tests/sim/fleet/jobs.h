/* SPDX-License-Identifier: Apache-2.0 */
/* jobs.h - the Jobs of the simulated chart, stored in JSON. */
#ifndef TESTS_SIM_FLEET_JOBS_H
#define TESTS_SIM_FLEET_JOBS_H

#include "sync/fleet/edit/stored.h"

#define VERSIONS_MAX 256 /* of the chart; each step adds at most two */

enum sim_job_kind {
	MIGRATION,    /* a pre-upgrade hook */
	NOTIFICATION, /* a post-upgrade hook */
	PLAIN_JOB,
	JOBS
};

struct sim_job {
	int version; /* of the chart; 0: the Job does not exist */
	bool is_complete;
};

extern const char *const job_keys[JOBS];

/* The kind of Job that has this key, or JOBS. */
enum sim_job_kind job_kind_of(struct bytes key);
/* The caller releases the result. */
json_t *job_encode(enum sim_job_kind kind, int version, int uid);
/* Takes over the reference, which may be NULL. */
struct sim_job job_decode(json_t *json);

#endif
