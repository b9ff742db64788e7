/* SPDX-License-Identifier: Apache-2.0 */
/* purge.h - deletes all that a hub's own store has of a twin: keys, their states, and records.
 *
 * No stamper may have the space meanwhile, so the deletes are no writes and never travel.  The keys
 * go first, in batches, and the records last.  If a purge is interrupted, the records that are left
 * make a returning site restore the missing keys (sync/engine/readmit.h).
 *
 * Ownership: a batch is in the arena.  Threads: functions that take a space_apply run on the
 * writer; the others on the reader's thread. */
#ifndef SYNC_LEDGER_PURGE_H
#define SYNC_LEDGER_PURGE_H

#include "sync/ledger/records.h"

#define PURGE_BATCH_KEYS 32 /* in one operation, which reads their values: up to 1.5 MB each */

struct purge_batch {
	struct bytes keys[PURGE_BATCH_KEYS]; /* by the site's own names */
	size_t count;			     /* 0: no key is left */
};

/* The keys that clients see, and the records. */
enum err purge_count(struct space_reader *reader, int64_t *ret_keys, int64_t *ret_records);

/* The first keys that are not below `from`; an empty `from` is the beginning. */
enum err purge_read_batch(struct space_reader *reader, struct bytes from, struct arena *arena,
			  struct purge_batch *batch);
enum err purge_keys(struct space_apply *apply, const struct purge_batch *batch);
enum err purge_records(struct space_apply *apply);

#endif
