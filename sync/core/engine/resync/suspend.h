/* SPDX-License-Identifier: Apache-2.0 */
/* suspend.h - keeps a full resync while its connection is down.
 *
 * A new resync would repeat the comparison, and fetch the keys that have changed meanwhile, so it
 * might never finish while the peer keeps writing.  On short connections, both sides
 * therefore keep their pinned revisions for a while.  If the same two processes connect again, the
 * requesting side repeats its last request.  A peer that has kept nothing refuses that request, and
 * a new resync begins.
 *
 * An engine keeps one suspended resync in each direction.  Threads: the engine's thread. */
#ifndef SYNC_ENGINE_SUSPEND_H
#define SYNC_ENGINE_SUSPEND_H

#include "sync/core/engine/engine.h"

#define SUSPEND_AFTER_MS 1000 /* a younger resync is cheap to repeat */
#define SUSPEND_MS_MAX 600000 /* the pinned revision delays compaction */
/* How long other peers wait for a resync that made progress on its last connection.  Without this,
 * two peers with short connections would end each other's resyncs again and again. */
#define SUSPEND_YIELD_MS 15000

struct suspension {
	struct actor self;
	struct actor peer;
	uint64_t nonce; /* of the peer's process */
	int64_t since_ms;
};

struct suspension suspension_of(const struct engine_peer *peer);
/* The connection ends.  Returns false if a resync that was opened at that time is not kept. */
bool suspension_begin(const struct engine_peer *peer, int64_t opened_ms,
		      struct suspension *ret_suspension);
bool suspension_is_for(const struct suspension *suspension, const struct engine_peer *peer);
bool suspension_has_expired(const struct suspension *suspension, const struct engine *engine);

/* The requesting side.  A suspended resync is engine->asking without a peer. */
void ask_suspend(struct engine_peer *peer);
/* Continues the suspended resync, ends it, or lets it wait. */
void ask_resume(struct engine *engine);

/* The answering side, in answer.c. */
void answer_suspend(struct engine_peer *peer);
void answer_drop_suspended(struct engine *engine);
void answer_tick(struct engine *engine);

#endif
