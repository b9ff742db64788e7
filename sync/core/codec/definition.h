/* SPDX-License-Identifier: Apache-2.0 */
/* definition.h - which versions a stored CustomResourceDefinition gives its resource.
 *
 * They stand in spec.versions, whatever version the definition itself is stored in.
 * Ownership: names point into the value; their list is in the arena.  Pure.
 * Errors: NOMEM (a fault). */
#ifndef SYNC_CORE_CODEC_DEFINITION_H
#define SYNC_CORE_CODEC_DEFINITION_H

#include "sync/core/codec/object.h"

struct versions {
	struct bytes *names; /* "v1" */
	size_t count;	     /* 0: not known; the value is something else, or encrypted */
};

enum err definition_versions(struct bytes value, struct arena *arena,
			     struct versions *ret_versions);

#endif
