/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/objects/stuck_pod.h"

#include "sync/core/object/object_json.h"
#include "sync/twin/query/object_health.h"

#include <stdlib.h>

#define POD_REVISION "metadata.labels.controller-revision-hash"

/* The Pod's place among the replicas, from 0; or -1 if it is not one of them. */
static int64_t index_of(const json_t *set, const json_t *pod)
{
	const json_t *owners = object_json_at(pod, "metadata.ownerReferences");
	const char *dash = strrchr(object_json_text(pod, "metadata.name"), '-');
	int64_t start = object_json_integer(set, "spec.ordinals.start");
	int64_t ordinal = dash ? strtoll(dash + 1, NULL, 10) : -1;

	if (start < 0 || ordinal < start ||
	    ordinal - start >= object_json_integer(set, "spec.replicas"))
		return -1;
	for (size_t i = 0; i < json_array_size(owners); i++)
		if (object_json_is(json_array_get(owners, i), "uid",
				   object_json_text(set, "metadata.uid")))
			return ordinal - start;
	return -1;
}

/* The controller itself replaces a Pod that has ended or is being deleted. */
static bool is_waited_for(const json_t *pod)
{
	return !object_json_at(pod, "metadata.deletionTimestamp") &&
	       object_health_of(pod).state == OBJECT_PROGRESSING;
}

const json_t *stuck_pod_find(const json_t *set, const json_t *pods)
{
	int64_t partition = object_json_integer(set, "spec.updateStrategy.rollingUpdate.partition");
	const char *current = object_json_text(set, "status.currentRevision");
	const char *update = object_json_text(set, "status.updateRevision");
	const json_t *outdated = NULL;
	bool is_update_suspect = false;

	if (!*update || object_health_is_stale(set, json_object_get(set, "status")))
		return NULL;
	for (size_t i = 0; i < json_array_size(pods); i++) {
		const json_t *pod = json_array_get(pods, i);
		int64_t index = index_of(set, pod);

		if (index < 0 || !is_waited_for(pod))
			continue;
		if (object_json_is(pod, POD_REVISION, update))
			is_update_suspect = true;
		else if (!object_json_is(pod, POD_REVISION, current))
			return pod;
		else if (index >= partition && !outdated)
			outdated = pod;
	}
	/* Deleting a Pod of the last complete revision must not spread a broken update. */
	return is_update_suspect ? NULL : outdated;
}
