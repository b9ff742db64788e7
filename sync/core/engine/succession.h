/* SPDX-License-Identifier: Apache-2.0 */
/* succession.h - one engine after the other over the same space, while clients write there.
 *
 * A row that is written without a stamper counts as a write of the whole object, and brings back
 * what other sites have replaced.  So the stamper of the old engine stays at work until that of the
 * new one takes its place, between two writes:
 *
 *	engine_leave(old)		until it is true
 *	engine_open(), engine_start()	the new one; an op of its own takes the place
 *	engine_take_over(new, old)	before it has peers
 *	engine_is_succeeded(old)	engine_close(old), stamper_free()
 *
 * Where the new one cannot be made, or fails, the old stamper stamps on, for as long as it takes.
 * Threads: the engine's, which is that of both. */
#ifndef SYNC_CORE_ENGINE_SUCCESSION_H
#define SYNC_CORE_ENGINE_SUCCESSION_H

#include "sync/core/engine/engine.h"

/* Ends all links and work, as engine_stop() does.  True: nothing is under way any more, and the
 * next one may be opened; call it again until then, with engine_done() in between. */
bool engine_leave(struct engine *engine);
/* What the old one was told to hold (engine_hold_next()), and may have been too dead to note. */
void engine_take_over(struct engine *engine, const struct engine *former);
/* Or it never had the space. */
bool engine_is_succeeded(const struct engine *engine);

#endif
