/* SPDX-License-Identifier: Apache-2.0 */
/* horizon.h - up to where a peer can have heard of this site's log.
 *
 * A machine that is set back, watermark and all, gives out revisions that a peer has heard of.  The
 * peer's points of the log prove it while those rows are there (memory.h); this proves it when they
 * are swept.  From a start until a peer is met again no revision above the head of that start is
 * told to it: what it knows above that, it heard in a history that is gone.
 *
 * So the record of a peer has that revision from each start on, and HORIZON_OPEN again before the
 * first window or comparison goes to it: one small commit a start, and one for each peer that is
 * met after it.
 *
 * Threads: the engine's.  Errors: on a full disk the peer waits for what is to be told. */
#ifndef SYNC_ENGINE_HORIZON_H
#define SYNC_ENGINE_HORIZON_H

#include "sync/core/engine/internal.h"

/* Before anything is written in this life. */
void horizon_close(struct engine *engine);
/* For the record of a peer that this server has just met, and counted. */
int64_t horizon_of_new_peer(const struct engine *engine);
/* The peer and this site have found that their histories are one up to the revision. */
void horizon_agree(struct engine *engine, const struct site *peer, int64_t common);
/* Whether the peer may be told of the log; makes it so, which takes a commit. */
bool horizon_open(struct engine_peer *peer);

#endif
