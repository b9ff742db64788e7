/* SPDX-License-Identifier: Apache-2.0 */
/* unacked.h - the deletes in a twin that its site has not acknowledged yet.
 *
 * A vector says that an object was deleted, but not when or by whom, and compaction removes the row
 * of the delete.  The hub needs both facts when a removed site returns
 * (sync/core/engine/resync/readmit.h).  So each write of a hub's client that ends an object of the
 * core group leaves a record with its revision, until the site has acknowledged that revision.
 *
 *   unacked/SLOT   revision (8 bytes) | digest of the key (8); SLOT is 2 more bytes of the digest
 *   unacked/       the same for all keys, where the hub cannot tell which ones it has lost
 *
 * Threads: functions that take a space_apply run on the writer; the others on the reader's thread.
 * Limits: 65,536 slots.  A slot that two keys share has a digest of zero, which matches any key. */
#ifndef SYNC_CORE_LEDGER_UNACKED_H
#define SYNC_CORE_LEDGER_UNACKED_H

#include "sync/core/ledger/records.h"

#define UNACKED_BATCH_MAX 512 /* records that one operation deletes */

enum err unacked_put(struct space_apply *apply, struct bytes key, int64_t revision);
enum err unacked_put_all(struct space_apply *apply, int64_t revision);
/* Whether the key may have been deleted at the hub after the revision `acked`. */
enum err unacked_has(struct space_apply *apply, struct bytes key, int64_t acked, bool *ret_has);

/* Records that the site's acknowledgment has made obsolete. */
struct unacked_batch {
	int64_t acked;
	int32_t slots[UNACKED_BATCH_MAX];
	size_t count;
};

/* Fills the batch for its `acked`. */
enum err unacked_find_obsolete(struct space_reader *reader, struct unacked_batch *batch);
/* Keeps the records that were written again since the batch was filled. */
enum err unacked_drop(struct space_apply *apply, const struct unacked_batch *batch);

#endif
