/* SPDX-License-Identifier: Apache-2.0 */
/* mismatch.h - keeps a merge from spreading damage.
 *
 * The state of a key follows from the writes that a server has applied.  A merge therefore cannot
 * change the key at a server that already has all of the other side's writes.  If it would, one of
 * the two has lost a row or regained an old one, and nothing shows which.  Such a key is a
 * *mismatch*.  It is not merged, and gets a held record (sync/core/ledger/mismatch_record.h).
 * NOTICE_MISMATCH asks the host to check its store.
 *
 * A server that has found a mismatch asks its peer for a resync, and marks the key in its answers.
 * The peer then reports the key too, even if the vectors have come to differ.
 *
 * While the record exists, no resync changes the key.  The record ends when:
 *
 * - a client or an operator writes or deletes the key at either side.  Such a write is a new birth,
 *   so it does not depend on anything that the other side may lack;
 * - this server recovers the key from its peer (sync/core/engine/recovery/recovery.h);
 * - a resync finds the same state at the peer, as it does after the peer's recovery.
 *
 * Events are not checked, because they expire anyway.
 *
 * Threads: mismatch_merge() runs on the writer, and the other functions on the engine's thread. */
#ifndef SYNC_CORE_ENGINE_RESYNC_MISMATCH_H
#define SYNC_CORE_ENGINE_RESYNC_MISMATCH_H

#include "sync/core/engine/apply/merge.h"

struct mismatch_key {
	const struct entry *entry;
	const struct apply_row *row;
	struct side here, there;
	struct context *context; /* of `here`; emptied if a write at the peer settles a mismatch */
	struct state *merged;
};

/* Merges the two states, and keeps the key's record up to date.  ret_skips: the key is a mismatch,
 * so the merged state must not be written. */
enum err mismatch_merge(struct merge *merge, const struct mismatch_key *key, bool *ret_skips);
/* Makes a resync fetch every mismatch, including those that no longer differ. */
enum err mismatch_want_all(struct asking *asking);
/* Marks the entry of a page if its key is a mismatch.  Release 0.6.0 ignores the mark, so an entry
 * that could make it lose data becomes private instead. */
enum err mismatch_mark(struct engine *engine, const struct session_fetch *fetch,
		       struct arena *arena, struct entry *entry);

#endif
