/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/query/object_health.h"

#include "shim/base/slice.h"
#include "shim/base/utf8.h"
#include "sync/core/object/object_json.h"
#include "sync/twin/query/health_rules.h"
#include "sync/twin/query/pod_summary.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

static const struct object_health ready = {.state = OBJECT_READY};

struct object_health object_health_because(enum object_health_state state, const char *format, ...)
{
	struct object_health health = {.state = state};
	char text[2 * OBJECT_HEALTH_REASON_BYTES];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	memcpy(health.reason, text, utf8_fit(bytes_of_string(text), sizeof(health.reason) - 1));
	return health;
}

static struct object_health because(enum object_health_state state, const char *reason)
{
	return object_health_because(state, "%s", reason);
}

static struct object_health because_of(enum object_health_state state, const json_t *condition)
{
	const char *reason = object_json_text(condition, "reason");

	return because(state, *reason ? reason : object_json_text(condition, "type"));
}

static struct object_health counted(int64_t count, int64_t wanted, const char *what)
{
	struct object_health health = {.state = OBJECT_PROGRESSING};

	if (count >= wanted)
		return ready;
	snprintf(health.reason, sizeof(health.reason), "%" PRId64 " of %" PRId64 " %s", count,
		 wanted, what);
	return health;
}

static const json_t *true_condition(const json_t *object, const char *type)
{
	const json_t *condition = object_json_condition(object, type);

	return object_json_is(condition, "status", "True") ? condition : NULL;
}

static int64_t wanted_replicas(const json_t *object)
{
	const json_t *replicas = object_json_at(object, "spec.replicas");

	return replicas ? (int32_t)json_integer_value(replicas) : 1;
}

static struct object_health of_deployment(const json_t *object)
{
	const json_t *progressing = object_json_condition(object, "Progressing");
	int64_t updated = object_json_integer(object, "status.updatedReplicas");

	if (object_json_is(progressing, "reason", "ProgressDeadlineExceeded"))
		return because_of(OBJECT_FAILED, progressing);
	if (updated < wanted_replicas(object))
		return counted(updated, wanted_replicas(object), "replicas are updated");
	if (object_json_integer(object, "status.replicas") > updated)
		return because(OBJECT_PROGRESSING, "old replicas are still running");
	return counted(object_json_integer(object, "status.availableReplicas"), updated,
		       "replicas are available");
}

static struct object_health of_replica_set(const json_t *object)
{
	return counted(object_json_integer(object, "status.availableReplicas"),
		       wanted_replicas(object), "replicas are available");
}

static struct object_health of_stateful_set(const json_t *object)
{
	const json_t *strategy = object_json_at(object, "spec.updateStrategy");
	const json_t *rolling = json_object_get(strategy, "rollingUpdate");
	int64_t wanted = wanted_replicas(object);
	int64_t count = object_json_integer(object, "status.readyReplicas");

	if (count < wanted || object_json_is(strategy, "type", "OnDelete"))
		return counted(count, wanted, "replicas are ready");
	if (rolling)
		return counted(object_json_integer(object, "status.updatedReplicas"),
			       wanted - (int32_t)object_json_integer(rolling, "partition"),
			       "replicas are updated");
	if (!object_json_is(object, "status.currentRevision",
			    object_json_text(object, "status.updateRevision")))
		return because(OBJECT_PROGRESSING, "the rolling update is not complete");
	return ready;
}

static struct object_health of_daemon_set(const json_t *object)
{
	int64_t wanted = object_json_integer(object, "status.desiredNumberScheduled");
	int64_t updated = object_json_integer(object, "status.updatedNumberScheduled");

	if (updated < wanted && !object_json_is(object, "spec.updateStrategy.type", "OnDelete"))
		return counted(updated, wanted, "pods are updated");
	return counted(object_json_integer(object, "status.numberAvailable"), wanted,
		       "pods are available");
}

static struct object_health of_job(const json_t *object)
{
	if (true_condition(object, "Failed"))
		return because_of(OBJECT_FAILED, true_condition(object, "Failed"));
	if (true_condition(object, "Complete") || true_condition(object, "Suspended"))
		return ready;
	return because(OBJECT_PROGRESSING, "the job is not complete");
}

/* A Pod that crashes or cannot pull its image may recover, so only its phase makes it fail. */
static struct object_health of_pod(const json_t *object)
{
	bool has_failed = object_json_is(object, "status.phase", "Failed");
	struct pod_summary summary;

	if (object_json_is(object, "status.phase", "Succeeded") ||
	    (!has_failed && true_condition(object, "Ready")))
		return ready;
	summary = pod_summary_of(object);
	if (!*summary.status || !strcmp(summary.status, "Running"))
		return because(OBJECT_PROGRESSING, "NotReady");
	return because(has_failed ? OBJECT_FAILED : OBJECT_PROGRESSING, summary.status);
}

/* A claim may be pending until a Pod uses it, so the Pod's health covers that phase. */
static struct object_health of_storage(const json_t *object)
{
	const char *phase = object_json_text(object, "status.phase");

	if (!strcmp(phase, "Lost") || !strcmp(phase, "Failed"))
		return because(OBJECT_FAILED, phase);
	return ready;
}

static struct object_health by_condition(const json_t *object, const char *type)
{
	const json_t *condition = object_json_condition(object, type);
	const char *reason = object_json_text(condition, "reason");

	if (object_json_is(condition, "status", "True"))
		return ready;
	return because(OBJECT_PROGRESSING, *reason ? reason : "NotReady");
}

static struct object_health of_definition(const json_t *object)
{
	return by_condition(object, "Established");
}

static struct object_health of_api_service(const json_t *object)
{
	return by_condition(object, "Available");
}

/* The first line of a message names the machine and the cause.  Its journal follows. */
static struct object_health of_upgrade(const json_t *object)
{
	const json_t *stalled = true_condition(object, "Stalled");
	const json_t *condition = stalled ? stalled : object_json_condition(object, "Ready");
	const char *message = object_json_text(condition, "message");
	const enum object_health_state state = stalled ? OBJECT_FAILED : OBJECT_PROGRESSING;
	const int size = (int)strcspn(message, "\n");
	const bool has_full_stop = size && message[size - 1] == '.';

	if (!condition || object_json_integer(object, "status.observedGeneration") !=
				  object_json_integer(object, "metadata.generation"))
		return because(OBJECT_PROGRESSING,
			       "no machine has reported on it. If that lasts, run `kedge upgrade "
			       "status` at the site, which may no longer allow upgrades");
	if (!stalled && true_condition(object, "Ready"))
		return ready;
	return object_health_because(state, "%s%s%.*s", object_json_text(condition, "reason"),
				     *message ? ": " : "", size - has_full_stop, message);
}

/* `kubectl wait` ignores such a condition, too. */
bool object_health_is_stale(const json_t *object, const json_t *part)
{
	const json_t *observed = json_object_get(part, "observedGeneration");

	return json_is_integer(observed) &&
	       json_integer_value(observed) < object_json_integer(object, "metadata.generation");
}

static struct object_health of_other(const json_t *object)
{
	const json_t *stalled = true_condition(object, "Stalled");
	const json_t *reconciling = true_condition(object, "Reconciling");
	const json_t *condition = object_json_condition(object, "Ready");
	const json_t *status = json_object_get(object, "status");
	struct object_health health;

	if (stalled && !object_health_is_stale(object, stalled))
		return because_of(OBJECT_FAILED, stalled);
	if (reconciling)
		return because_of(OBJECT_PROGRESSING, reconciling);
	if (stalled || object_health_is_stale(object, condition))
		return because(OBJECT_PROGRESSING, OBJECT_NOT_OBSERVED);
	health = condition ? by_condition(object, "Ready") : health_rules_guess(object);
	health.may_be_stale = health.state == OBJECT_READY && json_object_size(status) &&
			      !json_is_integer(json_object_get(status, "observedGeneration")) &&
			      !json_is_integer(json_object_get(condition, "observedGeneration"));
	return health;
}

static const struct kind_judge {
	const char *group; /* the part of apiVersion before the slash; "v1" for the core group */
	const char *kind;
	struct object_health (*judge)(const json_t *object);
	bool is_observed; /* Its controller always sets status.observedGeneration. */
} rules[] = {
	{"v1", "Pod", of_pod, false},
	{"apps", "Deployment", of_deployment, true},
	{"apps", "StatefulSet", of_stateful_set, true},
	{"apps", "DaemonSet", of_daemon_set, true},
	{"apps", "ReplicaSet", of_replica_set, true},
	{"v1", "ReplicationController", of_replica_set, true},
	{"batch", "Job", of_job, false},
	{"v1", "PersistentVolumeClaim", of_storage, false},
	{"v1", "PersistentVolume", of_storage, false},
	{"apiextensions.k8s.io", "CustomResourceDefinition", of_definition, false},
	{"apiregistration.k8s.io", "APIService", of_api_service, false},
	{"kedge.dev", "Upgrade", of_upgrade, false},
	{NULL, NULL, of_other, false},
};

static struct object_health by_kind(const json_t *object)
{
	struct bytes group =
		slice_until(bytes_of_string(object_json_text(object, "apiVersion")), '/');
	const json_t *observed = object_json_at(object, "status.observedGeneration");
	const char *kind = object_json_text(object, "kind");
	const struct kind_judge *rule = rules;
	bool is_compared;

	while (rule->kind && (strcmp(rule->kind, kind) != 0 || !slice_is(group, rule->group)))
		rule++;
	is_compared = rule->is_observed || (!rule->kind && json_is_integer(observed));
	if (is_compared &&
	    json_integer_value(observed) < object_json_integer(object, "metadata.generation"))
		return because(OBJECT_PROGRESSING, OBJECT_NOT_OBSERVED);
	return rule->judge(object);
}

struct object_health object_health_by(const struct health_sources *sources, const json_t *object)
{
	struct object_health health;

	if (*object_json_text(object, "metadata.deletionTimestamp"))
		return because(OBJECT_PROGRESSING, "Terminating");
	return health_rules_judge(sources, object, &health) ? health : by_kind(object);
}

struct object_health object_health_of(const json_t *object)
{
	return object_health_by(&(struct health_sources){0}, object);
}

const char *object_health_name(enum object_health_state state)
{
	static const char *const names[] = {"Ready", "Progressing", "Failed"};

	return names[state];
}
