/* SPDX-License-Identifier: Apache-2.0 */
/* after_cut.h - what comes in that was written while the link was cut: the backlog.
 *
 * When a peer says hello, its vector has what this site has not heard of: those writes, and no
 * others, are the backlog of the link.  The first link to a site has none.  Its gates
 * (sync/core/rules/gates.h) say whether it waits for a person: all of it, some kinds, or all if it
 * is much.  The last can only be known when all of it is here; until then it is staged: merged and
 * held, and then let through at once, or left to wait.
 *
 * A peer writes a rollback only after it has connected.  If its hello announces one, all its writes
 * belong to the backlog until another hello says that the rollback is done.
 *
 * Threads: the engine's. */
#ifndef SYNC_ENGINE_AFTER_CUT_H
#define SYNC_ENGINE_AFTER_CUT_H

#include "sync/core/engine/internal.h"

/* Why all of the backlog waits.  Durable until all of it is here: the link may break before. */
enum holds { HOLDS_NOT, HOLDS_LONG_CUT, HOLDS_ASKED, HOLDS_RESTORED };

/* The peer's first hello on this link, or as another incarnation; known: the one that it had when
 * it was linked before, 0 if it never was. */
enum err after_cut_begin(struct engine_peer *peer, const struct hello *hello, uint32_t known);
/* Call this for each later hello. */
enum err after_cut_update(struct engine_peer *peer, const struct hello *hello);
/* What of the backlog has not come yet; the caller's to end. */
enum err after_cut_left(struct engine_peer *peer, enum group group, struct vector *ret_left);
/* The link is gone. */
void after_cut_end(struct engine_peer *peer);
/* Decides on what is staged, when all of it is here. */
void after_cut_tick(struct engine *engine);

#endif
