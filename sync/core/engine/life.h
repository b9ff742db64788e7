/* SPDX-License-Identifier: Apache-2.0 */
/* life.h - the phases of an engine.  A fault ends the engine, and the fault's message is kept.  The
 * host reports that message to operators, and creates a new engine.
 *
 *   starting --> running <--> healing --> dead --> stopping --> stopped
 *       \____________\_____________\________\____> left: another engine continues with the keys
 *
 * Any phase may be skipped.  Threads: the engine's thread, except for engine_note_fault(). */
#ifndef SYNC_CORE_ENGINE_LIFE_H
#define SYNC_CORE_ENGINE_LIFE_H

#include "shim/base/err.h"

#define WHY_DEAD_BYTES 256

struct engine;

enum engine_phase {
	PHASE_STARTING, /* this site's identity is not established, so nothing is sent */
	PHASE_RUNNING,
	PHASE_HEALING,	/* a new incarnation has begun, and rows still name the old one */
	PHASE_DEAD,	/* from this phase on, the engine does no more work */
	PHASE_STOPPING, /* only the stamper works, until it is removed from the store's hook */
	PHASE_STOPPED,
	PHASE_LEFT, /* only the stamper works, until another one replaces it (succession.h) */
};

void engine_enter(struct engine *engine, enum engine_phase phase);
void engine_die(struct engine *engine, enum err e);
/* Saves the message of this thread's last fault.  The writer may also call it, while it runs an op
 * of the engine. */
void engine_note_fault(struct engine *engine);

#endif
