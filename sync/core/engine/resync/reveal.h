/* SPDX-License-Identifier: Apache-2.0 */
/* reveal.h - merges the staged states of a full resync, and shows them to clients in one step.
 *
 * Kubernetes' controllers act on every state that they see.  If a volume claim appeared before its
 * owner, the garbage collector would delete it.  A resync therefore changes nothing until all
 * differences are staged (stage.h).  The *reveal* then merges them with the current local state,
 * and adopts the peer's vector.  Each key gets its own revision.
 *
 * Up to the limits below, this is one commit.  A larger reveal takes several, and meanwhile:
 *
 * - engine->reveal is set.  The engine runs no other job, and sends neither windows nor new pins.
 * - A durable record lets the next start finish without the peer
 * (sync/core/ledger/reveal_record.h).
 *   A commit that fails is repeated until it succeeds.
 * - Clients wait (shim/store/client_wait.h), except in a twin.  A twin has no controllers and
 *   shares its store with other twins, so it takes small commits instead.
 *
 * Threads: the engine's thread. */
#ifndef SYNC_CORE_ENGINE_RESYNC_REVEAL_H
#define SYNC_CORE_ENGINE_RESYNC_REVEAL_H

#include "sync/core/engine/internal.h"

#define REVEAL_BYTES_MAX (16 * MIB) /* in one commit, which needs several copies in memory */
#define REVEAL_TWIN_BYTES_MAX MIB /* in one commit, for which other twins wait */
#define REVEAL_KEYS_MAX 16384

/* Reveals the stage of a resync that has nothing left to fetch, and ends that resync. */
void reveal_begin(struct asking *asking);
/* Loads an unfinished reveal, which continues when the engine's identity is established. */
enum err reveal_load(struct engine *engine);
/* Lets a new connection skip the rows that the last reveal took from the same peer. */
void reveal_recall(struct engine_peer *peer);

#endif
