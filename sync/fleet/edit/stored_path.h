/* SPDX-License-Identifier: Apache-2.0 */
/* stored_path.h - replaces a field inside a stored object, and leaves all other bytes as they are.
 *
 * A path has field names with dots between them.  `*` stands for each element of a list, as in
 * "webhooks.*.rules".  Elements of different objects correspond if they have the same `name`.
 * Ownership: results point into the values and the workspace.  Pure. */
#ifndef SYNC_FLEET_EDIT_STORED_PATH_H
#define SYNC_FLEET_EDIT_STORED_PATH_H

#include "sync/fleet/edit/stored.h"

enum { PATH_TARGET, PATH_BASE, PATH_SOURCE, PATH_SIDES };

/* Gets the field of each side, and returns the target's new one.  A field includes its JSON name or
 * its protobuf tags, and is empty if it is absent. */
typedef struct bytes path_choice_fn(const struct bytes fields[PATH_SIDES], const void *context);

struct path_rewrite {
	const char *path;
	struct bytes values[PATH_SIDES]; /* the base and the source may be empty */
	path_choice_fn *choose;
	const void *context;
};

/* Returns the new target.  It is unchanged where it lacks the field's parent, and if the values
 * are not all JSON or all protobuf. */
struct bytes stored_path_rewrite(struct workspace *work, const struct path_rewrite *rewrite);
/* An empty field removes the present one. */
struct bytes stored_path_set(struct workspace *work, struct bytes value, const char *path,
			     struct bytes field);
/* The field at a path without `*`. */
struct bytes stored_path_get(struct workspace *work, struct bytes value, const char *path);

#endif
