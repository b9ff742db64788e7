/* SPDX-License-Identifier: Apache-2.0 */
/* value_cache.h - values that were written or read lately, by row number, and with those that were
 * written their metas: where sync is on each write begins with the row before it.
 *
 * A commit throws away what every other connection of SQLite has cached, and most reads ask for
 * what was just written: an update's previous value, an object's newest one, a list of them.  Rows
 * are immutable, so what is here never becomes wrong; rows that a sweep removes fade out.
 *
 * Ownership: the cache copies in and copies out.
 * Threads: all functions from any thread; each part of the cache has a lock of its own, a leaf.
 * Errors: none; without memory a value is just not kept.
 * Limits: bytes_max over all parts, with what the entries themselves take; a value larger than one
 * part is not kept.  Eviction is second chance: the oldest that nobody asked for since goes.  A
 * value that a newer one of its key has replaced gets no second chance, because watchers ask for it
 * at once or hardly ever.  New values evict replaced ones beyond a quarter of the room or beyond
 * WRITER_BATCH_OPS_MAX values even if the cache is not full, so a small store has a small cache. */
#ifndef SHIM_STORE_READ_VALUE_CACHE_H
#define SHIM_STORE_READ_VALUE_CACHE_H

#include "shim/base/arena.h"
#include "shim/base/err.h"

#define VALUE_ROWS_MAX 128 /* in one call */

struct value_cache;

/* One that was just written. */
struct value_row {
	int64_t row;
	struct bytes value;
	struct bytes meta;
	int64_t replaces; /* the row that had its key's value until now; 0: none */
};

struct value_cache_stats {
	uint64_t bytes;
	uint64_t hits;
	uint64_t misses;
};

enum err value_cache_new(size_t bytes_max, struct value_cache **ret_cache);
void value_cache_free(struct value_cache *cache);

/* Copies the row's value into room; false when it is not there with exactly this size. */
bool value_cache_get(struct value_cache *cache, int64_t row, size_t value_bytes, uint8_t *room);
/* Copies the row's meta and value into the arena; false when the meta is not there, or no memory.
 * ret_value NULL: not wanted. */
bool value_cache_get_row(struct value_cache *cache, int64_t row, struct arena *arena,
			 struct bytes *ret_value, struct bytes *ret_meta);
/* These rows will be asked for in a moment: the processor fetches their memory meanwhile. */
void value_cache_expect(struct value_cache *cache, const int64_t *rows, size_t count);
/* Only for committed rows: a row number that a failed commit had used comes again. */
void value_cache_put(struct value_cache *cache, int64_t row, struct bytes value);
void value_cache_put_rows(struct value_cache *cache, const struct value_row *rows, size_t count);

/* From now on what others wrote first is kept only while values are asked for: a box that follows
 * may have no clients.  For value_cache_put_rows() alone. */
void value_cache_follow(struct value_cache *cache, bool follows);

struct value_cache_stats value_cache_stats(struct value_cache *cache);

#endif
