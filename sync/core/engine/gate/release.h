/* SPDX-License-Identifier: Apache-2.0 */
/* release.h - applies the dependent changes (dependent.h) whose prerequisites are met.
 *
 * A prerequisite is met if clients see its effect, or if a dependent change that can be applied has
 * that effect.  Changes that need each other are applied in one commit.  Everything follows from
 * the held records, so a release continues after a crash.
 *
 * If a strict prerequisite can no longer be met, a change to an existing object is rejected.  The
 * peer would otherwise keep that change, and a restored or replaced site would apply it unasked.
 *
 * Threads: the engine's thread. */
#ifndef SYNC_ENGINE_RELEASE_H
#define SYNC_ENGINE_RELEASE_H

#include "sync/core/engine/gate/held_index.h"

struct release_counts {
	size_t waiting; /* the dependent changes that remain held */
	size_t rejected;
};

/* STOPPED if the engine has ended. */
typedef void released_fn(void *context, enum err e, struct release_counts counts);

/* Calls `fn` once, possibly before it returns.  `fn` may be NULL. */
void release_dependents(struct engine *engine, released_fn *fn, void *context);
void release_tick(struct engine *engine);

#endif
