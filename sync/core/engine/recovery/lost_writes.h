/* SPDX-License-Identifier: Apache-2.0 */
/* lost_writes.h - takes the writes that a repair has lost out of the vector, before any peer adopts
 * it (sync/core/ledger/loss_record.h).
 *
 * Threads: the engine's.  lost_writes_put() runs on the writer. */
#ifndef SYNC_CORE_ENGINE_RECOVERY_LOST_WRITES_H
#define SYNC_CORE_ENGINE_RECOVERY_LOST_WRITES_H

#include "sync/core/engine/internal.h"

/* Corrects the stored vector of the group, which the same job must have folded into its base.
 * `theirs` is the peer's vector at the end of a recovery, and NULL at the beginning of an
 * incarnation.  If the result is true, call clock_reload() after the commit. */
enum err lost_writes_put(const struct engine *engine, struct space_apply *apply, enum group group,
			 const struct vector *theirs, bool *ret_is_corrected);

/* clock_tell() at the head.  During a recovery, it leaves out the lost writes, for which the peer
 * would wait in vain. */
enum err lost_writes_tell(struct engine *engine, enum group group, struct vector *told,
			  struct vector *ret_news);

struct snapshot;

/* Marks this server's writes that the snapshot's peer lacks as doubted.  The repair of a pair's
 * member cannot do that for lost values, because both members must keep the same records.  If
 * `asker` is not NULL, its resync is answered again when the marks are durable. */
void lost_writes_doubt(const struct snapshot *snapshot, struct engine_peer *asker);

#endif
