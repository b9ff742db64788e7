/* SPDX-License-Identifier: Apache-2.0 */
/* resent.h - reports the values that a rolled-back machine sends again, although they may be old.
 *
 * Without a proof (proofs.h), a write from before the rollback looks like one from after it.  The
 * value stays in effect, and an entry in the conflict journal tells the operator that it may have
 * undone a deletion.  Events are not reported.
 *
 * Threads: the writer's. */
#ifndef SYNC_ENGINE_RESENT_H
#define SYNC_ENGINE_RESENT_H

#include "sync/core/engine/apply/merge.h"
#include "sync/core/ledger/key.h"

/* At the receiver: reports the objects and fields that the merge adds, if `known` has their
 * revisions under another incarnation.  A field that `old` has becomes an ordinary conflict. */
enum err resent_note_merge(struct merge *merge, struct bytes key, const struct context *known,
			   const struct state *old, const struct state *merged);

/* At the sender, before the key's dots are renamed: reports the values whose dots are in `doubted`.
 * Adds their number to *count. */
enum err resent_note_own(struct open_key *open, const struct vector *doubted, size_t *count);

#endif
