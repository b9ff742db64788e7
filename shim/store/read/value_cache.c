/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/read/value_cache.h"

#include "shim/base/limits.h"
#include "shim/base/list.h"
#include "shim/base/prefetch.h"

#include <assert.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#define PARTS 8
#define REPLACED_SHARE 4     /* one in so many bytes of a part is for what was replaced */
#define REPLACED_MIN 8 /* replaced values of a part that may exceed that share if there is room */
#define REPLACED_MAX (WRITER_BATCH_OPS_MAX / PARTS) /* of a part: those of the largest commit */
#define SURPLUS_AT_ONCE 2 /* replaced values that one new value evicts while there is room */
#define BYTES_PER_BUCKET 256 /* of what a part may hold: a step along a chain is a cache miss */
#define ALLOCATOR_BYTES 16   /* what malloc adds to an entry */
#define UNASKED_MAX 4096     /* so many rows a follower keeps that nobody asks for */
#define MIX 0x9e3779b97f4a7c15ULL /* 2^64 / golden ratio: spreads neighbouring rows */

#define LARGE_BYTES (128 * KIB)
#define LARGE_ADMITTED_ONE_IN 16

struct entry {
	struct list node;    /* part->entries or part->replaced, oldest first */
	struct entry *next;  /* in its bucket, ... */
	struct entry **link; /* and what points to it there */
	int64_t row;
	uint32_t room; /* of the bytes behind it: the value, then the meta */
	uint32_t value_bytes;
	uint32_t meta_bytes;
	bool has_meta;
	bool is_used;	  /* asked for since it came, or since it was spared */
	bool is_replaced; /* its key has a newer value */
	uint8_t bytes[];
};

struct part {
	pthread_mutex_t lock; /* guards all below */
	struct list entries;
	struct list replaced;
	struct entry **buckets;
	size_t bytes;
	size_t replaced_bytes;
	size_t replaced_count;
	uint64_t hits;
	uint64_t misses;
	unsigned large_offers; /* large values that were read while there was no room */
};

struct value_cache {
	size_t part_bytes_max;
	size_t bucket_mask;
	atomic_bool follows;
	_Atomic uint32_t unasked; /* rows written since somebody asked for a value */
	struct part parts[PARTS];
};

static uint64_t hash_of(int64_t row)
{
	return (uint64_t)row * MIX;
}

static struct part *part_of(struct value_cache *cache, int64_t row)
{
	return &cache->parts[hash_of(row) >> 61];
}

static struct entry **bucket_of(const struct value_cache *cache, struct part *part, int64_t row)
{
	return &part->buckets[hash_of(row) >> 32 & cache->bucket_mask];
}

static size_t cost(size_t room)
{
	return sizeof(struct entry) + ALLOCATOR_BYTES + room;
}

static struct entry *find(struct entry *first, int64_t row)
{
	while (first && first->row != row)
		first = first->next;
	return first;
}

/* --- whether it is worth it ------------------------------------------------------------------- */

void value_cache_follow(struct value_cache *cache, bool follows)
{
	atomic_store_explicit(&cache->follows, follows, memory_order_relaxed);
}

static void note_asked(struct value_cache *cache)
{
	if (atomic_load_explicit(&cache->unasked, memory_order_relaxed))
		atomic_store_explicit(&cache->unasked, 0, memory_order_relaxed);
}

static bool is_idle(const struct value_cache *cache)
{
	return atomic_load_explicit(&cache->follows, memory_order_relaxed) &&
	       atomic_load_explicit(&cache->unasked, memory_order_relaxed) >= UNASKED_MAX;
}

/* --- entries ---------------------------------------------------------------------------------- */

bool value_cache_get(struct value_cache *cache, int64_t row, size_t value_bytes, uint8_t *room)
{
	struct part *part = part_of(cache, row);
	struct entry *entry;
	bool found;

	note_asked(cache);
	pthread_mutex_lock(&part->lock);
	entry = find(*bucket_of(cache, part, row), row);
	found = entry && entry->value_bytes == value_bytes;
	if (found) {
		entry->is_used = true;
		memcpy(room, entry->bytes, value_bytes);
		part->hits++;
	} else {
		part->misses++;
	}
	pthread_mutex_unlock(&part->lock);
	return found;
}

static bool copy_row(const struct entry *entry, struct arena *arena, struct bytes *ret_value,
		     struct bytes *ret_meta)
{
	struct bytes value = bytes_of(entry->bytes, entry->value_bytes);
	struct bytes meta = bytes_of(entry->bytes + entry->value_bytes, entry->meta_bytes);

	return entry->has_meta && (!ret_value || arena_copy(arena, value, ret_value)) &&
	       arena_copy(arena, meta, ret_meta);
}

bool value_cache_get_row(struct value_cache *cache, int64_t row, struct arena *arena,
			 struct bytes *ret_value, struct bytes *ret_meta)
{
	struct part *part = part_of(cache, row);
	struct entry *entry;
	bool found;

	note_asked(cache);
	pthread_mutex_lock(&part->lock);
	entry = find(*bucket_of(cache, part, row), row);
	found = entry && copy_row(entry, arena, ret_value, ret_meta);
	if (found)
		entry->is_used = true;
	part->hits += found;
	part->misses += !found;
	pthread_mutex_unlock(&part->lock);
	return found;
}

void value_cache_expect(struct value_cache *cache, const int64_t *rows, size_t count)
{
	for (size_t i = 0; i < count; i++)
		__builtin_prefetch(bucket_of(cache, part_of(cache, rows[i]), rows[i]));
	for (size_t i = 0; i < count; i++) {
		struct part *part = part_of(cache, rows[i]);
		const struct entry *newest; /* of its bucket, so most likely the one */

		pthread_mutex_lock(&part->lock);
		newest = *bucket_of(cache, part, rows[i]);
		if (newest)
			prefetch_bytes(newest, PREFETCH_BYTES_MAX);
		pthread_mutex_unlock(&part->lock);
	}
}

static void remove_entry(struct part *part, struct entry *entry)
{
	*entry->link = entry->next;
	if (entry->next)
		entry->next->link = entry->link;
	list_remove(&entry->node);
	part->bytes -= cost(entry->room);
	if (entry->is_replaced) {
		part->replaced_bytes -= cost(entry->room);
		part->replaced_count--;
	}
}

/* Most values are as long as what they replace: what goes makes the place of what comes, which
 * spares the allocator two visits to memory that is in no cache. */
static bool fits(const struct entry *entry, size_t bytes)
{
	return entry->room >= bytes && entry->room - bytes <= bytes / 8;
}

static bool exceeds_share(const struct value_cache *cache, const struct part *part)
{
	return part->replaced_count > REPLACED_MAX ||
	       part->replaced_bytes > cache->part_bytes_max / REPLACED_SHARE;
}

/* Whether the oldest replaced value should be evicted even if the part has room. */
static bool has_surplus(const struct value_cache *cache, const struct part *part)
{
	return part->replaced_count > REPLACED_MIN && exceeds_share(cache, part);
}

static struct list *next_to_go(const struct value_cache *cache, const struct part *part)
{
	return exceeds_share(cache, part) || list_is_empty(&part->entries) ? part->replaced.next
									   : part->entries.next;
}

/* Ends, because each entry is spared once at the most.  Of what had to go one entry that fits, or
 * NULL.  A surplus shrinks gradually, so that watchers find the values of a large deletion. */
static struct entry *make_room(struct value_cache *cache, struct part *part, size_t bytes)
{
	struct entry *kept = NULL;

	for (size_t step = 0;
	     part->bytes + cost(kept ? kept->room : bytes) > cache->part_bytes_max ||
	     (step < SURPLUS_AT_ONCE && has_surplus(cache, part));
	     step++) {
		struct entry *oldest = container_of(next_to_go(cache, part), struct entry, node);

		if (!oldest->is_used || oldest->is_replaced) {
			remove_entry(part, oldest);
			if (!kept && fits(oldest, bytes))
				kept = oldest;
			else
				free(oldest);
			continue;
		}
		oldest->is_used = false;
		list_remove(&oldest->node);
		list_append(&part->entries, &oldest->node);
	}
	return kept;
}

static struct entry *add(struct value_cache *cache, struct part *part, int64_t row, size_t bytes)
{
	struct entry **bucket = bucket_of(cache, part, row);
	struct entry *entry = make_room(cache, part, bytes);
	size_t room = entry ? entry->room : bytes;

	if (!entry)
		entry = malloc(sizeof(*entry) + room);
	if (!entry)
		return NULL;
	*entry =
		(struct entry){.row = row, .room = (uint32_t)room, .next = *bucket, .link = bucket};
	if (entry->next)
		entry->next->link = &entry->next;
	*bucket = entry;
	list_append(&part->entries, &entry->node);
	part->bytes += cost(room);
	return entry;
}

/* Under the part's lock. */
static void put(struct value_cache *cache, struct part *part, int64_t row, struct bytes value,
		const struct bytes *meta)
{
	size_t meta_bytes = meta ? meta->size : 0;
	size_t bytes = value.size + meta_bytes;
	struct entry *entry;

	/* Two readers may have missed it at once. */
	if (!bytes || cost(bytes) > cache->part_bytes_max ||
	    find(*bucket_of(cache, part, row), row))
		return;
	entry = add(cache, part, row, bytes);
	if (!entry)
		return;
	entry->value_bytes = (uint32_t)value.size;
	entry->meta_bytes = (uint32_t)meta_bytes;
	entry->has_meta = meta;
	if (value.size)
		memcpy(entry->bytes, value.data, value.size);
	if (meta_bytes)
		memcpy(entry->bytes + value.size, meta->data, meta_bytes);
}

/* A large value is expensive to copy and evicts hundreds of others, so a full part admits only some
 * of those that were read.  A value that clients keep reading still gets in. */
static bool admits(const struct value_cache *cache, struct part *part, size_t bytes)
{
	return bytes < LARGE_BYTES || part->bytes + cost(bytes) <= cache->part_bytes_max ||
	       ++part->large_offers % LARGE_ADMITTED_ONE_IN == 0;
}

void value_cache_put(struct value_cache *cache, int64_t row, struct bytes value)
{
	struct part *part = part_of(cache, row);

	pthread_mutex_lock(&part->lock);
	if (admits(cache, part, value.size))
		put(cache, part, row, value, NULL);
	pthread_mutex_unlock(&part->lock);
}

/* --- what a commit wrote ---------------------------------------------------------------------- */

/* Hardly any memory that these rows touch is in a cache of the processor.  What makes room for the
 * part's next one is asked for now, and is there by then. */
static void put_row(struct value_cache *cache, const struct value_row *row)
{
	struct part *part = part_of(cache, row->row);

	pthread_mutex_lock(&part->lock);
	put(cache, part, row->row, row->value, &row->meta);
	prefetch_bytes(next_to_go(cache, part), sizeof(struct entry) + row->value.size);
	pthread_mutex_unlock(&part->lock);
}

/* Replaced rows of one part: they go together, and ask for their memory first. */
struct share {
	uint8_t places[VALUE_ROWS_MAX];
	size_t count;
};

static void add_to_share(struct value_cache *cache, struct share *shares, int64_t row, size_t place)
{
	struct part *part = part_of(cache, row);
	struct share *share = &shares[part - cache->parts];

	__builtin_prefetch(bucket_of(cache, part, row));
	share->places[share->count++] = (uint8_t)place;
}

static void replace_share(struct value_cache *cache, struct part *part,
			  const struct value_row *rows, const struct share *share)
{
	pthread_mutex_lock(&part->lock);
	for (size_t i = 0; i < share->count; i++)
		__builtin_prefetch(*bucket_of(cache, part, rows[share->places[i]].replaces));
	for (size_t i = 0; i < share->count; i++) {
		int64_t row = rows[share->places[i]].replaces;
		struct entry *entry = find(*bucket_of(cache, part, row), row);

		if (!entry || entry->is_replaced)
			continue;
		entry->is_replaced = true;
		part->replaced_bytes += cost(entry->room);
		part->replaced_count++;
		list_remove(&entry->node);
		list_append(&part->replaced, &entry->node);
	}
	pthread_mutex_unlock(&part->lock);
}

void value_cache_put_rows(struct value_cache *cache, const struct value_row *rows, size_t count)
{
	struct share replaced[PARTS];

	assert(count <= VALUE_ROWS_MAX);
	if (is_idle(cache))
		return;
	atomic_fetch_add_explicit(&cache->unasked, (uint32_t)count, memory_order_relaxed);
	for (size_t i = 0; i < PARTS; i++)
		replaced[i].count = 0;
	for (size_t i = 0; i < count; i++) {
		__builtin_prefetch(bucket_of(cache, part_of(cache, rows[i].row), rows[i].row));
		if (rows[i].replaces)
			add_to_share(cache, replaced, rows[i].replaces, i);
	}
	for (size_t i = 0; i < count; i++)
		put_row(cache, &rows[i]);
	for (size_t i = 0; i < PARTS; i++)
		if (replaced[i].count)
			replace_share(cache, &cache->parts[i], rows, &replaced[i]);
}

/* --- life ------------------------------------------------------------------------------------- */

struct value_cache_stats value_cache_stats(struct value_cache *cache)
{
	struct value_cache_stats stats = {0};

	for (size_t i = 0; i < PARTS; i++) {
		struct part *part = &cache->parts[i];

		pthread_mutex_lock(&part->lock);
		stats.bytes += part->bytes;
		stats.hits += part->hits;
		stats.misses += part->misses;
		pthread_mutex_unlock(&part->lock);
	}
	return stats;
}

enum err value_cache_new(size_t bytes_max, struct value_cache **ret_cache)
{
	struct value_cache *cache = calloc(1, sizeof(*cache));
	struct entry **all;
	size_t buckets = 1;

	assert(bytes_max / PARTS <= UINT32_MAX);
	while (buckets < bytes_max / PARTS / BYTES_PER_BUCKET)
		buckets *= 2;
	/* In one piece: calloc() clears what it takes from memory that it has already, and leaves
	 * alone what it has to ask the system for, which takes none until it is used. */
	all = calloc(PARTS * buckets, sizeof(struct entry *));
	for (size_t i = 0; i < PARTS && cache; i++) {
		struct part *part = &cache->parts[i];

		pthread_mutex_init(&part->lock, NULL);
		list_init(&part->entries);
		list_init(&part->replaced);
		part->buckets = all ? all + i * buckets : NULL;
	}
	if (!cache || !all) {
		free(cache ? NULL : all);
		value_cache_free(cache);
		return fault(ERR_NOMEM, "a cache of %zu buckets", buckets);
	}
	cache->part_bytes_max = bytes_max / PARTS;
	cache->bucket_mask = buckets - 1;
	*ret_cache = cache;
	return ERR_OK;
}

void value_cache_free(struct value_cache *cache)
{
	if (!cache)
		return;
	for (size_t i = 0; i < PARTS; i++) {
		struct part *part = &cache->parts[i];

		list_for_each_safe (node, after, &part->entries)
			free(container_of(node, struct entry, node));
		list_for_each_safe (node, after, &part->replaced)
			free(container_of(node, struct entry, node));
		pthread_mutex_destroy(&part->lock);
	}
	free(cache->parts[0].buckets); /* all of them */
	free(cache);
}
