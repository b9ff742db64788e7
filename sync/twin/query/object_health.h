/* SPDX-License-Identifier: Apache-2.0 */
/* object_health.h - whether a Kubernetes object is ready, judged by its status.
 *
 * Deployments, StatefulSets and DaemonSets follow `kubectl rollout status`.  A Job is ready when it
 * is complete or suspended, and a Pod when it is ready or has succeeded.  ReplicaSets,
 * ReplicationControllers, claims, volumes, definitions, APIServices and Upgrades have rules, too.
 * Any other object is ready unless its status.observedGeneration is behind, its condition
 * Reconciling is True, or its condition Ready is not True for the present generation; the condition
 * Stalled makes it fail.  Without a condition Ready, common signs of failure count as well.  The
 * rules of health_rules.h take precedence.  An object that is being deleted is progressing.
 * Pure; any thread. */
#ifndef SYNC_TWIN_QUERY_OBJECT_HEALTH_H
#define SYNC_TWIN_QUERY_OBJECT_HEALTH_H

#include <jansson.h>
#include <stdbool.h>

#define OBJECT_HEALTH_REASON_BYTES 256
#define OBJECT_NOT_OBSERVED "the controller has not seen the latest change"

enum object_health_state { OBJECT_READY, OBJECT_PROGRESSING, OBJECT_FAILED };

struct object_health {
	enum object_health_state state;
	/* Empty if the object is ready.  The reason is valid UTF-8, but may contain text from the
	 * object, so escape it for a terminal. */
	char reason[OBJECT_HEALTH_REASON_BYTES];
	bool is_unjudged;  /* The object could have failed without any sign that is known here. */
	bool may_be_stale; /* It is ready by a status that names no generation. */
};

/* Zeroed memory selects the shipped rules, and judges each object by itself. */
struct health_sources {
	const json_t *rules; /* precede the shipped ones; health_rules_check() has accepted them */
	/* Reads a Job of the object's site as a new reference, or as NULL if there is none.
	 * The key is "jobs/NAMESPACE/NAME".  Returns false if the Job is not visible. */
	bool (*read_job)(void *context, const char *key, json_t **ret_job);
	void *context;
};

/* `object` comes from object_json_decode(). */
struct object_health object_health_of(const json_t *object);
struct object_health object_health_by(const struct health_sources *sources, const json_t *object);
/* Cuts a reason that is too long. */
struct object_health object_health_because(enum object_health_state state, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/* Whether a status or a condition has an observedGeneration that is behind the object's. */
bool object_health_is_stale(const json_t *object, const json_t *part);
/* "Ready", "Progressing" or "Failed". */
const char *object_health_name(enum object_health_state state);

#endif
