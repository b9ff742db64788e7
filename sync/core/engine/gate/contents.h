/* SPDX-License-Identifier: Apache-2.0 */
/* contents.h - finds the objects that would be lost with a namespace or a definition.
 *
 * In a namespace, these do not count: Events, Leases, objects that are being deleted, and the two
 * objects that every namespace gets.  A terminating custom resource does count for its definition,
 * without which it cannot be finalized.
 *
 * Threads: the engine's thread.  Errors: those of the store; NOMEM (a fault). */
#ifndef SYNC_CORE_ENGINE_GATE_CONTENTS_H
#define SYNC_CORE_ENGINE_GATE_CONTENTS_H

#include "sync/core/engine/internal.h"

#define CONTENTS_EXAMPLES 3

struct container_contents { /* The caller sets the first two fields, and zeroes the others. */
	struct arena *arena;
	bool stops_at_first;
	/* Values are read only until the examples are found, so a higher count may include objects
	 * that are being deleted. */
	int64_t count;
	struct bytes examples; /* keys without the registry prefix, with commas between them */
};

enum err contents_count(struct engine *engine, struct bytes key,
			struct container_contents *contents);

#endif
