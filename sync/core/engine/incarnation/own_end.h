/* SPDX-License-Identifier: Apache-2.0 */
/* own_end.h - where the incarnation of a restored or copied database ends.
 *
 * Threads: the engine's. */
#ifndef SYNC_CORE_ENGINE_INCARNATION_OWN_END_H
#define SYNC_CORE_ENGINE_INCARNATION_OWN_END_H

#include "sync/core/engine/internal.h"

/* The newest revision that this engine's own records mention. */
int64_t own_end_recorded(const struct engine *engine);
/* Finds the last revision that the old incarnation may claim. */
enum err own_end_find(struct engine *engine, int64_t *ret_end);

#endif
