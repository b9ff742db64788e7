/* SPDX-License-Identifier: Apache-2.0 */
/* image_groups.h - the images of Pod templates, grouped by where and how a kubelet pulls them.
 *
 * A group is a JSON object.  `namespace` is a string, `secrets` lists the pull secrets, `nodes` has
 * the fields of a Pod's spec that select nodes, and `images` maps each image to its pull policy.
 * The groups are the members of a JSON object, whose keys identify them.
 * Ownership: the caller owns that object.  Errors: a lack of memory fails the workspace.  Pure. */
#ifndef SYNC_FLEET_IMAGES_IMAGE_GROUPS_H
#define SYNC_FLEET_IMAGES_IMAGE_GROUPS_H

#include "sync/fleet/edit/stored.h"

#define REQUIRED_NODES "affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution"

/* The path of the Pod's spec in a built-in workload, or NULL for other objects. */
const char *image_pod_path(struct bytes key);

struct pod_image {
	const char *name, *policy; /* borrowed from the Pod */
};

/* Steps through the images that a Pod's spec needs for its containers and its volumes.  *position
 * starts at 0.  Returns false after the last one. */
bool image_next(const json_t *pod, size_t *position, struct pod_image *ret_image);
/* The first image of a Pod's spec that has the pull policy Always, or NULL. */
const char *image_pulled_always(const json_t *pod);

/* Adds the images of a Pod's spec.  `secrets` is its effective imagePullSecrets, or NULL. */
void image_groups_add(struct workspace *work, json_t *groups, struct bytes namespace,
		      const json_t *pod, json_t *secrets);
/* A Pod's spec for a list of images, with all pull secrets that groups of the namespace use.  The
 * caller releases it. */
json_t *image_groups_pod_for(struct workspace *work, json_t *groups, struct bytes namespace,
			     const json_t *images);
/* Never 0. */
uint32_t image_groups_hash(struct workspace *work, const json_t *groups);

#endif
