/* SPDX-License-Identifier: Apache-2.0 */
/* pod_summary.c - gives the same results as printPod() in Kubernetes' pkg/printers. */
#include "sync/twin/query/pod_summary.h"

#include "shim/base/utf8.h"
#include "sync/core/object/object_json.h"

#include <inttypes.h>
#include <stdio.h>

#define REASON_BYTES_MAX (POD_STATUS_BYTES - sizeof("Init:"))

static void set_status(char status[POD_STATUS_BYTES], const char *prefix, const char *reason)
{
	snprintf(status, POD_STATUS_BYTES, "%s%.*s", prefix,
		 (int)utf8_fit(bytes_of_string(reason), REASON_BYTES_MAX), reason);
}

static void set_terminated(char status[POD_STATUS_BYTES], const char *prefix, const json_t *state)
{
	int64_t signal = object_json_integer(state, "signal");

	if (*object_json_text(state, "reason"))
		set_status(status, prefix, object_json_text(state, "reason"));
	else
		snprintf(status, POD_STATUS_BYTES, "%s%s:%" PRId64, prefix,
			 signal ? "Signal" : "ExitCode",
			 signal ? signal : object_json_integer(state, "exitCode"));
}

static bool has_condition(const json_t *pod, const char *type)
{
	return object_json_is(object_json_condition(pod, type), "status", "True");
}

/* Returns the names of the sidecars as the members of an object, or NULL if there are none. */
static json_t *find_sidecars(const json_t *containers)
{
	json_t *sidecars = json_array_size(containers) ? json_object() : NULL;

	for (size_t i = 0; i < json_array_size(containers); i++) {
		const json_t *container = json_array_get(containers, i);

		if (object_json_is(container, "restartPolicy", "Always"))
			json_object_set_new(sidecars, object_json_text(container, "name"),
					    json_true());
	}
	return sidecars;
}

/* Returns whether an init container has yet to finish. */
static bool add_init_containers(const json_t *pod, struct pod_summary *summary,
				uint64_t *sidecar_restarts)
{
	const json_t *containers = object_json_at(pod, "spec.initContainers");
	const json_t *statuses = object_json_at(pod, "status.initContainerStatuses");
	json_t *sidecars = find_sidecars(containers);
	size_t i;

	summary->containers += json_object_size(sidecars);
	for (i = 0; i < json_array_size(statuses); i++) {
		const json_t *status = json_array_get(statuses, i);
		const json_t *terminated = object_json_at(status, "state.terminated");
		const char *waiting = object_json_text(status, "state.waiting.reason");
		uint64_t restarts = (uint64_t)object_json_integer(status, "restartCount");
		bool is_sidecar = json_object_get(sidecars, object_json_text(status, "name"));

		summary->restarts += restarts;
		*sidecar_restarts += is_sidecar ? restarts : 0;
		if (terminated && !object_json_integer(terminated, "exitCode"))
			continue;
		if (is_sidecar && json_is_true(json_object_get(status, "started"))) {
			summary->ready += json_is_true(json_object_get(status, "ready"));
			continue;
		}
		if (terminated)
			set_terminated(summary->status, "Init:", terminated);
		else if (*waiting && strcmp(waiting, "PodInitializing") != 0)
			set_status(summary->status, "Init:", waiting);
		else
			snprintf(summary->status, POD_STATUS_BYTES, "Init:%zu/%zu", i,
				 json_array_size(containers));
		break;
	}
	json_decref(sidecars);
	return i < json_array_size(statuses);
}

static void add_containers(const json_t *pod, struct pod_summary *summary)
{
	const json_t *statuses = object_json_at(pod, "status.containerStatuses");
	const json_t *failure = NULL;
	bool has_running = false;

	for (size_t i = json_array_size(statuses); i > 0; i--) {
		const json_t *status = json_array_get(statuses, i - 1);
		const json_t *terminated = object_json_at(status, "state.terminated");
		const char *waiting = object_json_text(status, "state.waiting.reason");

		summary->restarts += (uint64_t)object_json_integer(status, "restartCount");
		if (*waiting) {
			set_status(summary->status, "", waiting);
		} else if (terminated) {
			set_terminated(summary->status, "", terminated);
			failure =
				object_json_integer(terminated, "exitCode") ? terminated : failure;
		} else if (json_is_true(json_object_get(status, "ready")) &&
			   object_json_at(status, "state.running")) {
			has_running = true;
			summary->ready++;
		}
	}
	if (strcmp(summary->status, "Completed") != 0)
		return;
	if (has_running && has_condition(pod, "Ready"))
		set_status(summary->status, "", "Running");
	else if (failure)
		set_terminated(summary->status, "", failure);
	else if (has_running)
		set_status(summary->status, "", "NotReady");
}

struct pod_summary pod_summary_of(const json_t *pod)
{
	struct pod_summary summary = {
		.containers = json_array_size(object_json_at(pod, "spec.containers")),
	};
	const char *phase = object_json_text(pod, "status.phase");
	const char *reason = object_json_text(pod, "status.reason");
	uint64_t sidecar_restarts = 0;

	set_status(summary.status, "", *reason ? reason : phase);
	if (object_json_is(object_json_condition(pod, "PodScheduled"), "reason", "SchedulingGated"))
		set_status(summary.status, "", "SchedulingGated");
	if (!add_init_containers(pod, &summary, &sidecar_restarts) ||
	    has_condition(pod, "Initialized")) {
		summary.restarts = sidecar_restarts;
		add_containers(pod, &summary);
	}
	if (!*object_json_text(pod, "metadata.deletionTimestamp"))
		return summary;
	if (!strcmp(reason, "NodeLost"))
		set_status(summary.status, "", "Unknown");
	else if (strcmp(phase, "Succeeded") != 0 && strcmp(phase, "Failed") != 0)
		set_status(summary.status, "", "Terminating");
	return summary;
}
