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
/* Whether a machine that connects with this vector must get a full resync instead of windows.  The
 * parts of another machine's windows are in the log in another order than their writes were made
 * (parts.h), so a window from that log could bring a write without an earlier one. */
bool twin_state_needs_resync(const struct engine *engine, enum group group,
			     const struct vector *theirs);

#endif
