/* SPDX-License-Identifier: Apache-2.0 */
/* rollback.h - a backup that was restored to undo what came after it.
 *
 * A site that was set back normally heals: what it has forgotten comes back from its peers.  Where
 * the operator restored on purpose (`kedge snapshot restore --policy rollback`) the backup wins:
 * the first comparison with a peer finds what differs, and this site writes each of those keys anew
 * as it has it, or deletes it where it has none.  Then it takes over the peer's vector, so that
 * these writes are later than all that the peer had.  What others write after that moment, or wrote
 * without that peer having heard of it, is merged as ever.  So is a key that waited for a person
 * when the backup was taken: what its clients saw is not all that the backup has of it, and the
 * rest is not theirs to take away.  A receipt of fleet delivery is rolled back even then.
 *
 * These writes are part of the reveal (reveal.h), so no peer receives one without the vector.
 * What travels towards this site alone, and events, heal.
 *
 * Threads: the engine's; rollback_write() and rollback_put_done() are the writer's. */
#ifndef SYNC_ENGINE_ROLLBACK_H
#define SYNC_ENGINE_ROLLBACK_H

#include "sync/core/engine/apply/merge.h"
#include "sync/core/engine/resync/asking.h"

/* Whether the store was restored so, and no comparison has ended since.  An identity that began
 * after the restore has nothing to undo. */
enum err rollback_load(struct engine *engine);
/* The key as it is here, as if this site had created or deleted it now; whatever the peer knows of
 * it is older. */
enum err rollback_write(struct merge *merge, const struct entry *entry);
/* There is nothing to undo, or no more. */
enum err rollback_put_done(const struct engine *engine, struct space_apply *apply);

/* Tells the peers that the rollback is written, which ends their backlogs (after_cut.h). */
void rollback_end(struct engine *engine);
/* It is the original's to undo. */
void rollback_cancel(struct engine *engine);

bool rollback_is_due(const struct engine *engine, enum group group);
/* Decides whether a key that differs is written anew instead of being merged. */
enum err rollback_rewrites(struct engine *engine, struct bytes key, bool from_hub,
			   bool *ret_rewrites);

#endif
