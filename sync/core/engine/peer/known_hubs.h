/* SPDX-License-Identifier: Apache-2.0 */
/* known_hubs.h - learns from a peer's hello which site IDs belong to hubs.
 *
 * The rules rank a value by whether a hub wrote it, so a new hub changes what is shown.  A new
 * machine never meets a hub that was replaced before it.  Each hello therefore lists all hubs that
 * its sender knows, and both sides select the same effective values.
 *
 * Threads: the engine's. */
#ifndef SYNC_CORE_ENGINE_PEER_KNOWN_HUBS_H
#define SYNC_CORE_ENGINE_PEER_KNOWN_HUBS_H

#include "sync/core/engine/internal.h"

enum err known_hubs_read_hello(struct engine *engine, const struct hello *hello);

#endif
