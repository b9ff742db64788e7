/* SPDX-License-Identifier: Apache-2.0 */
/* gated.h - whether a peer shows its clients a key that it has taken in, or holds it
 * (held_record.h).
 *
 * Only the peer knows, so it is asked.  Who wants to know looks again and again until the answer is
 * there; it is given once, for it may be another one a moment later.
 *
 * Ownership: a peer's questions go with its link.  Threads: the engine's.
 * Limits: GATED_QUESTIONS_MAX. */
#ifndef SYNC_ENGINE_GATED_H
#define SYNC_ENGINE_GATED_H

#include "sync/core/engine/internal.h"

enum gated_state {
	GATED_UNKNOWN, /* there is no link */
	GATED_ASKED,
	GATED_TOLD,
};

/* ret_why: of TOLD, in the arena; empty where clients there see it.  NOMEM. */
enum err gated_look(struct engine *engine, const struct site *site, struct bytes key,
		    struct arena *arena, enum gated_state *ret_state, struct bytes *ret_why);

void gated_receive(struct engine_peer *peer, const struct gated *gated);
void gated_end(struct engine_peer *peer);

#endif
