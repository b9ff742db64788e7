/* SPDX-License-Identifier: Apache-2.0 */
/* workload.h - merges two specs of a Deployment, StatefulSet, DaemonSet or CronJob.
 *
 * A spec has these *parts*:
 *
 * - the image of each container, and its whole env;
 * - each annotation of the Pod template, except those of Kubernetes other than restartedAt, because
 *   some of them name containers;
 * - paused, suspend, and the schedule with its time zone;
 * - the rest.
 *
 * Validation relates none of the small parts to another part, so parts of two valid specs make a
 * valid spec.  The exception is fileKeyRef, which names a volume.
 *
 * Ownership: results are in the arena.  Pure.  Errors: NOMEM (a fault). */
#ifndef SYNC_CORE_CODEC_WORKLOAD_H
#define SYNC_CORE_CODEC_WORKLOAD_H

#include "sync/core/codec/object.h"

#define WORKLOAD_SPEC_BYTES_MAX ((size_t)64 * 1024) /* A site stores a copy of an edited spec. */

struct workload_specs { /* values of the column that workload_spec() finds */
	struct bytes base;
	struct bytes ours;
	struct bytes theirs;
};

/* Returns NULL unless the object is of one of the four kinds, and stored as protobuf or JSON. */
const struct column *workload_spec(const struct object *object);
/* Takes each part from the spec that has changed it.  The result is empty if both have changed a
 * part differently, or if one of the specs is not supported. */
enum err workload_merge(const struct object *object, const struct workload_specs *specs,
			struct arena *arena, struct bytes *ret_spec);
/* Returns the Pod template of a DaemonSet, which is empty if it cannot be read. */
enum err workload_daemon_template(const struct object *object, struct arena *arena,
				  struct bytes *ret_template);

#endif
