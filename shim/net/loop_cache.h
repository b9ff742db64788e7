/* SPDX-License-Identifier: Apache-2.0 */
/* loop_cache.h - a block cache (shim/base/block_cache.h) for the thread of a loop. */
#ifndef SHIM_NET_LOOP_CACHE_H
#define SHIM_NET_LOOP_CACHE_H

#include "shim/net/loop.h"

/* Call once, from any thread.  The loop empties the cache again after each burst of work. */
void loop_use_block_cache(struct loop *loop);

#endif
