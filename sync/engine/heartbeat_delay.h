/* SPDX-License-Identifier: Apache-2.0 */
/* heartbeat_delay.h - a metered site sends Node heartbeats less often than its rules say.
 *
 * The longer interval is not part of the rules, whose hash must match the peer's.  It applies only
 * while nobody knows of the delayed writes: a peer that has seen them in this site's vector would
 * report that they do not arrive.
 *
 * Threads: the engine's. */
#ifndef SYNC_ENGINE_HEARTBEAT_DELAY_H
#define SYNC_ENGINE_HEARTBEAT_DELAY_H

struct engine;
struct engine_peer;
struct rule;

/* Returns the interval at which the keys of this rule are sent; 0: at once. */
unsigned heartbeat_delay_s(const struct engine_peer *peer, const struct rule *rule);
/* Call it when the vector is disclosed.  The next window then follows the rules alone. */
void heartbeat_delay_end(struct engine *engine);

#endif
