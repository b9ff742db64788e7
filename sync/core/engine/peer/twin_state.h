/* SPDX-License-Identifier: Apache-2.0 */
/* twin_state.h - whether a twin shows a whole prefix of its site's log.
 *
 * The result is derived from the engine's durable state, so it is also right after a crash, at
 * another hub, and for data of earlier releases.  It refers to the site's newest machine.
 * Threads: the engine's thread. */
#ifndef SYNC_ENGINE_TWIN_STATE_H
#define SYNC_ENGINE_TWIN_STATE_H

#include "sync/core/engine/engine.h"

enum twin_state {
	TWIN_WHOLE, /* also of an engine that has no twin */
	TWIN_NEVER_SYNCED,
	/* It has some changes without earlier ones: a resync is being revealed, a window was
	 * interrupted between its parts, or old data has an unfinished resync (claims.h). */
	TWIN_PARTIAL,
};

enum twin_state twin_state_of(const struct engine *engine);

#endif
