/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/life.h"

#include "sync/core/engine/internal.h"

#include <assert.h>
#include <stdio.h>

void engine_note_fault(struct engine *engine)
{
	snprintf(engine->why_dead, sizeof(engine->why_dead), "%s", fault_last());
}

void engine_enter(struct engine *engine, enum engine_phase phase)
{
	assert(engine->phase < PHASE_STOPPED &&
	       (phase >= engine->phase || engine->phase == PHASE_HEALING));
	engine->phase = phase;
}

void engine_die(struct engine *engine, enum err e)
{
	if (engine_is_over(engine))
		return;
	engine_enter(engine, PHASE_DEAD);
	engine->failure = e;
	if (!engine->why_dead[0] && err_is_fault(e))
		engine_note_fault(engine);
	if (!engine->why_dead[0])
		snprintf(engine->why_dead, sizeof(engine->why_dead), "%s", err_text(e));
}

bool engine_is_ready(const struct engine *engine)
{
	return engine->phase == PHASE_RUNNING;
}

bool engine_has_jumped(const struct engine *engine)
{
	return engine->has_jumped;
}

bool engine_is_dead(const struct engine *engine)
{
	return engine->phase == PHASE_DEAD;
}

bool engine_is_stopped(const struct engine *engine)
{
	return engine->phase == PHASE_STOPPED;
}

enum err engine_failure(const struct engine *engine)
{
	return engine->failure;
}

const char *engine_why_dead(const struct engine *engine)
{
	return engine->why_dead;
}
