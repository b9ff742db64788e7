/* SPDX-License-Identifier: Apache-2.0 */
/* heartbeat_delay.h - reduces the number of windows that Node heartbeats cause.
 *
 * A metered site sends heartbeats less often than its rules say.  The longer interval is not part
 * of the rules, whose hash must match the peer's.  It applies only while nobody knows of the
 * delayed writes: a peer that has seen them in this site's vector would report that they do not
 * arrive.
 *
 * Threads: the engine's. */
#ifndef SYNC_ENGINE_HEARTBEAT_DELAY_H
#define SYNC_ENGINE_HEARTBEAT_DELAY_H

#include <stdbool.h>

/* Writes that never replicate fill the log between heartbeats.  A window with few keys may cover
 * this many times the usual number of rows, so that they do not end the delay. */
#define HEARTBEAT_DELAY_READS 8
#define HEARTBEAT_DELAY_KEYS_MAX 64

struct cutting;
struct engine;
struct engine_peer;
struct rule;

/* Returns the interval at which the keys of this rule are sent; 0: at once. */
unsigned heartbeat_delay_s(const struct engine_peer *peer, const struct rule *rule);
/* Call it when the vector is disclosed.  Unsent writes then wait only briefly. */
void heartbeat_delay_end(struct engine *engine);
/* An echo is a window without entries that moves the peer's cursor past the rows that it has sent
 * itself, which costs the peer a commit.  Returns whether this one is left to a later window. */
bool heartbeat_delay_skips_echo(const struct cutting *cutting);

#endif
