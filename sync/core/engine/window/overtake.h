/* SPDX-License-Identifier: Apache-2.0 */
/* overtake.h - lets Node heartbeats pass a large window that takes long to transfer.
 *
 * An overtaking window carries some of the keys that changed after the peer's cursor.  The peer
 * merges them as it merges a part of a window (parts.h): its vector gains only the dots of those
 * keys, and its cursor stays.  The regular windows later skip these keys, because the peer's vector
 * has their dots.  The sender selects the keys from that vector alone, so an overtaking window that
 * is lost has no effect on the next one.
 *
 * Only the renewal of a Lease that the peer already has may overtake.  A new Lease, or one with a
 * new owner, could arrive before its Node, and a garbage collector would delete it.
 *
 * Threads: the engine's thread. */
#ifndef SYNC_ENGINE_OVERTAKE_H
#define SYNC_ENGINE_OVERTAKE_H

#include "sync/core/engine/engine.h"

/* Call while a window of the group is being transferred. */
void overtake_pump(struct engine_peer *peer, enum group group);

#endif
