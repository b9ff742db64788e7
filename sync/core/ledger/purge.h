/* SPDX-License-Identifier: Apache-2.0 */
/* purge.h - deletes all data of a twin from the hub's own store: keys, their states, and records.
 *
 * No stamper may own the space meanwhile, so the deletes are not stamped and never replicate.  The
 * keys are deleted first, in batches, and the records last.  If a purge is interrupted, the
 * remaining records make a returning site restore the missing keys
 * (sync/core/engine/resync/readmit.h).
 *
 * Ownership: a batch is in the arena.  Threads: functions that take a space_apply run on the
 * writer; the others on the reader's thread. */
#ifndef SYNC_CORE_LEDGER_PURGE_H
#define SYNC_CORE_LEDGER_PURGE_H

#include "sync/core/ledger/records.h"

#define PURGE_BATCH_KEYS 32 /* for one op, which reads their values of up to 1.5 MB each */

struct purge_batch {
	struct bytes keys[PURGE_BATCH_KEYS]; /* as the site names them, without the twin's prefix */
	size_t count;			     /* 0: no key is left */
};

/* Counts the keys that clients see, and the records. */
enum err purge_count(struct space_reader *reader, int64_t *ret_keys, int64_t *ret_records);

/* Reads the first keys at or after `from`.  An empty `from` starts at the beginning. */
enum err purge_read_batch(struct space_reader *reader, struct bytes from, struct arena *arena,
			  struct purge_batch *batch);
enum err purge_keys(struct space_apply *apply, const struct purge_batch *batch);
enum err purge_records(struct space_apply *apply);

#endif
