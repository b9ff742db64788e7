/* SPDX-License-Identifier: Apache-2.0 */
/* job_result.h - the result of a Job, or of a Pod that is a hook.  Pure. */
#ifndef SYNC_FLEET_OBJECTS_JOB_RESULT_H
#define SYNC_FLEET_OBJECTS_JOB_RESULT_H

#include "shim/base/bytes.h"

enum job_result { JOB_SUCCEEDED, JOB_RUNNING, JOB_MISSING, JOB_FAILED };

/* The Jobs that one receipt awaits. */
struct job_summary {
	enum job_result worst;
	uint32_t identity; /* of the Job with that result */
	bool has_success;  /* that the receipt does not record yet */
};

/* The argument is the stored value, which is empty if there is no such object. */
enum job_result job_result_of(struct bytes value);

#endif
