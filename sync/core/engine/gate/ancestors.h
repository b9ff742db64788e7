/* SPDX-License-Identifier: Apache-2.0 */
/* ancestors.h - finds the objects whose deletion cascades to a given object.
 *
 * A reference names a kind, and only an API server knows the resource of each kind.  The search
 * therefore tries the name in each resource that has objects, and compares the UID.  It also
 * finds an object whose creation is held, if the engine has a held_index.
 *
 * Ownership: ancestors_init() .. ancestors_fini().  Threads: the engine's thread.
 * Limits: ANCESTORS_MAX.  Errors: those of the store; NOMEM (a fault). */
#ifndef SYNC_CORE_ENGINE_GATE_ANCESTORS_H
#define SYNC_CORE_ENGINE_GATE_ANCESTORS_H

#include "sync/core/codec/lifecycle.h"
#include "sync/core/engine/internal.h"

#define ANCESTORS_MAX 64 /* The nearest ones are found first. */

struct ancestors {
	/* The result of the last search begins with the object itself. */
	struct object_reference list[ANCESTORS_MAX];
	size_t count;
	bool has_deletion; /* An object of the last search is missing or terminating. */

	struct engine *engine;
	struct bytes *resources; /* The one of the last match is first. */
	size_t resource_count;
	struct arena names;   /* for the resources */
	struct arena results; /* for the list */
	struct arena scratch;
};

/* Call ancestors_fini() even after an error. */
enum err ancestors_init(struct ancestors *ancestors, struct engine *engine);
void ancestors_fini(struct ancestors *ancestors);
/* The texts of `object` must live until ancestors_fini(). */
enum err ancestors_find(struct ancestors *ancestors, const struct object_reference *object);
/* The UID is empty if there is no such namespace.  The result is valid until the next search. */
enum err ancestors_find_namespace(struct ancestors *ancestors, struct bytes name,
				  struct lifecycle *ret_namespace);

/* Whether Kubernetes would delete an object with this value, or reclaim it if it is a volume,
 * because the deletion of its claim or of all its owners has begun. */
enum err ancestors_is_garbage(struct engine *engine, struct shown value, struct arena *arena,
			      bool *ret_is);

#endif
