/* SPDX-License-Identifier: Apache-2.0 */
/* image_holder.h - builds a holder: a DaemonSet that keeps one group of images on its nodes.
 *
 * Its init container copies BusyBox from the helper image, and one container for each image runs
 * the copy as `sleep`.  Its name is kedge-images-PLACEMENT-SET-CONTENT, with three hashes.  A set
 * is the holders of one revision at one site.
 * Ownership: the caller releases a holder.  Bytes are in the workspace.  Pure. */
#ifndef SYNC_FLEET_IMAGES_IMAGE_HOLDER_H
#define SYNC_FLEET_IMAGES_IMAGE_HOLDER_H

#include "sync/fleet/records/revision.h"

#define HOLDER_PREFIX "kedge-images-"
#define HOLDER_LABEL "kedge.dev/image-holder"

struct holder_request {
	const char *placement;
	const char *helper;
	uint32_t set;
	const json_t *group;	    /* see image_groups.h */
	const json_t *limit_ranges; /* an array of those in the group's namespace */
	const struct fleet_revision
		*revisions[2]; /* are searched for pull secrets, in this order */
};

/* Returns the holder without a UID, and sets the copies of its pull secrets in `copies`, by their
 * object keys.  With these copies, a download changes no Secret of the running revision. */
json_t *image_holder_build(struct workspace *work, const struct holder_request *request,
			   json_t *copies);
/* The key of an object in a resource such as "secrets". */
struct bytes image_holder_key(struct workspace *work, const char *resource, const json_t *object);
/* Whether the key is that of a holder or a copy of this Placement. */
bool image_holder_owns(const char *placement, struct bytes key);
/* Whether the key is that of a holder in this set.  No holder is in the set 0. */
bool image_holder_is_in(const char *placement, int64_t set, struct bytes key);

#endif
