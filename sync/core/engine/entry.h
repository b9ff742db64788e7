/* SPDX-License-Identifier: Apache-2.0 */
/* entry.h - a key of the log as an entry of a window or a page, and as what comparisons hash.
 *
 * Rows name their key also where it is not live.
 * Ownership: what is made is in the arena, and points into the row.
 * Threads: the engine's.  Errors: NOMEM and what a stored state that cannot be read gives. */
#ifndef SYNC_CORE_ENGINE_ENTRY_H
#define SYNC_CORE_ENGINE_ENTRY_H

#include "sync/core/engine/engine.h"
#include "sync/core/ledger/key.h"
#include "sync/core/reconcile/sequence.h"

/* Returns about how much of a message the entry takes. */
static inline size_t entry_bytes(const struct entry *entry)
{
	return entry->key.size + entry->meta.size + entry->value.size;
}

/* The same, but a deletion counts nothing. */
static inline size_t entry_live_bytes(const struct entry *entry)
{
	return entry->meta.size ? entry_bytes(entry) : 0;
}

#define ROW_OVERHEAD_BYTES 64

/* Returns about how much room a deletion takes until it is compacted. */
static inline size_t tombstone_bytes(struct bytes key)
{
	return key.size + ROW_OVERHEAD_BYTES;
}

/* The counterpart of entry_live_bytes() for a stored row. */
static inline size_t row_bytes(struct bytes key, const struct apply_row *row)
{
	return row->live ? key.size + row->meta.size + row->kv.value.size : row->meta.size;
}

/* Fills meta, live, value and digest; touches stay the caller's. */
enum err entry_make(const struct engine *engine, const struct apply_row *row, struct arena *arena,
		    struct entry *ret_entry);
/* Hashes the state of a key, which is what two peers compare. */
enum err entry_hash(const struct engine *engine, const struct apply_row *row, struct arena *arena,
		    struct state_hash *ret_hash);

#endif
