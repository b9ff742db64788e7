/* SPDX-License-Identifier: Apache-2.0 */
/* object_update.h - which updates of a stored object an apiserver would accept.
 *
 * Ownership: results are static or in the workspace.  Pure. */
#ifndef SYNC_FLEET_MERGE_OBJECT_UPDATE_H
#define SYNC_FLEET_MERGE_OBJECT_UPDATE_H

#include "sync/fleet/objects/object_kind.h"

/* The name of a field that cannot change from `old` to `new`.  NULL if there is none, or if a value
 * cannot be decoded.  The UIDs may differ.
 *
 * `definition` is the stored definition of a custom resource, or empty.  Its rules of the form
 * `self == oldSelf` apply if the UIDs differ; otherwise an apiserver has already checked them. */
const char *object_update_refusal(struct workspace *work, struct bytes key, struct bytes old,
				  struct bytes new, struct bytes definition);

/* Sets spec.ttlSecondsAfterFinished, or removes it if `seconds` is negative.  Nothing else changes,
 * and a value that is neither protobuf nor JSON is returned as it is. */
struct bytes object_job_set_ttl(struct workspace *work, struct bytes job, int64_t seconds);
/* `job` without its TTL if `twin` has none, and otherwise `job`. */
struct bytes object_job_match_ttl(struct workspace *work, struct bytes job, struct bytes twin);

/* The site's Pod, with those changes from `old` to `new` that an update of its spec may make. */
struct bytes object_pod_update(struct workspace *work, struct bytes old, struct bytes new,
			       struct bytes twin);

#endif
