/* SPDX-License-Identifier: Apache-2.0 */
/* site_rules.h - a site reports what its rule file keeps local, and its hub stores that summary
 * (sync/core/rules/local_rules.h) where `kedge get` can read it while the site is disconnected.
 *
 * On etcd, the engine's record is a key.  Clients cannot read the records of a hub's own database,
 * so such a hub also writes a key into the twin.  Nothing is stored until a summary is not empty.
 *
 * Threads: the engine's. */
#ifndef SYNC_ENGINE_SITE_RULES_H
#define SYNC_ENGINE_SITE_RULES_H

#include "sync/core/engine/internal.h"

/* The hello points into the arena. */
void site_rules_write_hello(const struct engine *engine, struct arena *arena, struct hello *hello);
void site_rules_read_hello(struct engine_peer *peer, const struct hello *hello);
/* Repeats a write that the store has refused. */
void site_rules_tick(struct engine *engine);

#endif
