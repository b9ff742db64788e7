/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/fleet/jobs.h"

#include <stdlib.h>

const char *const job_keys[JOBS] = {"jobs/shop/migrate", "jobs/shop/notify", "jobs/shop/import"};

enum sim_job_kind job_kind_of(struct bytes key)
{
	enum sim_job_kind kind = 0;

	while (kind < JOBS && !slice_is(key, job_keys[kind]))
		kind++;
	return kind;
}

json_t *job_encode(enum sim_job_kind kind, int version, int uid)
{
	const char *name = strrchr(job_keys[kind], '/') + 1;
	json_t *annotations =
		kind == PLAIN_JOB
			? json_pack("{ss}", "meta.helm.sh/release-name", "app")
			: json_pack("{ss so}", "helm.sh/hook",
				    kind == MIGRATION ? "pre-upgrade" : "post-upgrade",
				    "kedge.dev/hook", json_sprintf("upgrade app %s", name));

	return json_pack("{ss ss s{so ss ss so} s{s{s{s[{so ss}]}}}}", "apiVersion", "batch/v1",
			 "kind", "Job", "metadata", "annotations", annotations, "name", name,
			 "namespace", "shop", "uid",
			 json_sprintf("%08d-0000-4000-8000-000000000000", uid), "spec", "template",
			 "spec", "containers", "image", json_sprintf("%d", version), "name", name);
}

struct sim_job job_decode(json_t *json)
{
	const json_t *container =
		json_array_get(object_json_at(json, "spec.template.spec.containers"), 0);
	struct sim_job job = {
		.version = (int)strtol(object_json_text(container, "image"), NULL, 10),
		.is_complete =
			object_json_is(object_json_condition(json, "Complete"), "status", "True"),
	};

	json_decref(json);
	return job;
}
