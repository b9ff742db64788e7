/* SPDX-License-Identifier: Apache-2.0 */
/* object_combine.h - the three-way merge of two versions of a Kubernetes object, for any kind.
 *
 * The only schema is what an API server has recorded in managedFields: which maps merge by entry,
 * the keys of lists, and which lists are sets.  Any other value is atomic, and changes of it by
 * both sides collide.  The identity of a list's elements is never guessed.  The result may be
 * invalid, so an API server has to check it.
 *
 * Ownership: the result shares values with the input; release it with json_decref().  Pure. */
#ifndef SYNC_CORE_OBJECT_OBJECT_COMBINE_H
#define SYNC_CORE_OBJECT_OBJECT_COMBINE_H

#include <jansson.h>
#include <stdbool.h>

#define COMBINE_PATH_BYTES 200

enum combine_side { COMBINE_BASE, COMBINE_OURS, COMBINE_THEIRS, COMBINE_SIDES };

struct combine_input {
	json_t *versions[COMBINE_SIDES];
	json_t *described; /* may be NULL; an object whose managedFields count besides ours */
	/* As for all built-in kinds, a list or a map of strings is absent when it is empty. */
	bool omits_empty;
};

struct combine_collision {
	char path[COMBINE_PATH_BYTES]; /* such as spec.ports[{"port":80}].name; may be cut off */
	bool lacks_shape; /* The value is a list or a map that managedFields treat as atomic. */
};

/* Returns NULL after a collision, or with an empty path if memory runs out. */
json_t *object_combine(const struct combine_input *input, struct combine_collision *ret_collision);

#endif
