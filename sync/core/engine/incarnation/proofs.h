/* SPDX-License-Identifier: Apache-2.0 */
/* proofs.h - lets a machine that was rolled back prove which of its writes a peer has received.
 *
 * An image that was taken during an outage has writes without an acknowledgment, which the peer
 * may have received later and superseded since.  A window of such a backlog therefore carries the
 * tags of its rows, and the peer stores them as proofs.  A tag covers all earlier rows, so a
 * machine that finds one in its own log knows that both histories are equal up to that row.
 *
 * The peer returns only the proofs above the newest acknowledgment that the machine remembers,
 * which are normally none.  A proof is a revision as a varint, followed by the tag.
 *
 * Threads: the engine's.  Errors: a proof that is lost only leaves writes to resent.h. */
#ifndef SYNC_ENGINE_PROOFS_H
#define SYNC_ENGINE_PROOFS_H

#include "sync/core/engine/window/cutting.h"

#define PROOFS_MAX 1024 /* for each peer, about 12 KiB; the older ones are thinned out */

/* Adds the proofs to a window whose keys are sorted. */
enum err proofs_attach(struct cutting *cutting);
/* Stores the proofs of a window that is durable. */
void proofs_store(struct engine *engine, const struct site *sender, struct bytes proofs);
/* Returns the proofs that the peer has asked for, in the arena. */
enum err proofs_load(struct engine_peer *peer, struct arena *arena, struct bytes *ret_proofs);
/* Reads the next proof.  It has no incarnation. */
bool proofs_next(struct wire *proofs, struct chain_point *ret_proof);

#endif
