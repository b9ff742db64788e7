/* SPDX-License-Identifier: Apache-2.0 */
/* attach.h - attaches an engine's stamper to the store, and detaches it. */
#ifndef SYNC_CORE_ENGINE_ATTACH_H
#define SYNC_CORE_ENGINE_ATTACH_H

#include "sync/core/engine/engine.h"

enum err attach_begin(struct engine *engine);
/* Goes on with engine_stop(). */
void detach_go_on(struct engine *engine);

#endif
