/* SPDX-License-Identifier: Apache-2.0 */
/* held_reporter.h - a site reports its held changes to its hub, and receives the hub's decisions.
 *
 * The site sends a report only if it differs from the one that the hub has.  While the held changes
 * keep changing, the pause between reports doubles, up to a minute.
 *
 * Ownership: engine->held_reporter is one heap block.  Threads: the engine's. */
#ifndef SYNC_ENGINE_HELD_REPORTER_H
#define SYNC_ENGINE_HELD_REPORTER_H

#include "sync/core/engine/engine.h"

void held_reporter_pump(struct engine *engine);
void held_reporter_receive(struct engine_peer *peer, const struct held_decision *decision);
/* Whether a report or a decision is waiting for a tick. */
bool held_reporter_is_busy(const struct engine *engine);

#endif
