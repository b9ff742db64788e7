/* SPDX-License-Identifier: Apache-2.0 */
/* object_health.h - whether a Kubernetes object is ready, judged by its status.
 *
 * Deployments, StatefulSets and DaemonSets follow `kubectl rollout status`.  A Job is ready when it
 * is complete or suspended, and a Pod when it is ready or has succeeded.  ReplicaSets,
 * ReplicationControllers, claims, volumes, definitions and APIServices have rules, too.  Any other
 * object is ready unless its status.observedGeneration is behind, its condition Reconciling is
 * True, or its condition Ready is not True for the present generation; the condition Stalled makes
 * it fail.  An object that is being deleted is progressing.
 * Pure; any thread. */
#ifndef SYNC_QUERY_OBJECT_HEALTH_H
#define SYNC_QUERY_OBJECT_HEALTH_H

#include <jansson.h>

#define OBJECT_HEALTH_REASON_BYTES 160

enum object_health_state { OBJECT_READY, OBJECT_PROGRESSING, OBJECT_FAILED };

struct object_health {
	enum object_health_state state;
	/* Empty if the object is ready.  The reason is valid UTF-8, but may contain text from the
	 * object, so escape it for a terminal. */
	char reason[OBJECT_HEALTH_REASON_BYTES];
};

/* `object` comes from object_json_decode(). */
struct object_health object_health_of(const json_t *object);
/* "Ready", "Progressing" or "Failed". */
const char *object_health_name(enum object_health_state state);

#endif
