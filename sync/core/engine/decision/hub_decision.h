/* SPDX-License-Identifier: Apache-2.0 */
/* hub_decision.h - a site checks a decision of its hub, and applies it once.
 *
 * The record `hub-decision` has the newest decision.  Each page of keys updates the record in its
 * own transaction, so a decision that a crash has interrupted continues when the hub repeats it.
 *
 * Threads: the engine's, while no job runs.  Errors: a fault ends the engine. */
#ifndef SYNC_ENGINE_HUB_DECISION_H
#define SYNC_ENGINE_HUB_DECISION_H

#include "sync/core/engine/internal.h"

/* Returns true if the decision has a durable outcome, which it then sends to the hub.  Otherwise it
 * starts jobs for the decision; call again when they have ended. */
bool hub_decision_advance(struct engine_peer *hub, const struct held_decision *decision);

#endif
