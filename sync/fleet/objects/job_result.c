/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/objects/job_result.h"

#include "sync/fleet/edit/stored.h"
#include "sync/twin/query/object_health.h"

enum job_result job_result_of(struct bytes value)
{
	json_t *json = value.size ? stored_json(value) : NULL;
	enum job_result result = value.size ? JOB_RUNNING : JOB_MISSING;

	if (object_json_is(object_json_condition(json, "Complete"), "status", "True") ||
	    object_json_is(json, "status.phase", "Succeeded"))
		result = JOB_SUCCEEDED;
	else if (json && object_health_of(json).state == OBJECT_FAILED)
		result = JOB_FAILED;
	json_decref(json);
	return result;
}
