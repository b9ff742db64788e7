/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/message/chunks.h"

#include "sync/core/limits.h"
#include "sync/core/reconcile/digest.h"

#include <assert.h>
#include <stdlib.h>

struct kept_chunk {
	struct kept_chunk *next;
	uint8_t digest[CHUNK_DIGEST_BYTES];
	size_t size;
	uint8_t data[];
};

struct chunk_set {
	struct chunk_set *next;
	struct chunk_owner owner;
	struct kept_chunk *chunks; /* the oldest first */
	size_t count;
	size_t bytes;
	int64_t kept_ms;
};

/* --- splitting -------------------------------------------------------------------------------- */

/* This is a gear hash, whose upper bits depend on the last 64 bytes.  Each interruption costs a
 * chunk, and two digests for every other chunk.  That sum is smallest if the size of chunks follows
 * the square root of the message's size. */
struct bytes chunk_first(struct bytes rest, size_t whole_bytes)
{
	unsigned bits = 6;
	size_t size = 0, size_min;
	uint64_t hash = 0;

	while ((UINT64_C(1) << (2 * bits)) < whole_bytes)
		bits++;
	size_min = (size_t)1 << (bits - 1);
	while (size < rest.size && size < 8 * size_min) {
		uint64_t gear = (rest.data[size++] + UINT64_C(1)) * UINT64_C(0x9e3779b97f4a7c15);

		hash = (hash << 1) + (gear ^ (gear >> 32)) * UINT64_C(0xbf58476d1ce4e5b9);
		if (size >= size_min && !(hash >> (64 - bits)))
			break;
	}
	return bytes_of(rest.data, size);
}

void chunk_digest(struct bytes chunk, uint8_t ret_digest[CHUNK_DIGEST_BYTES])
{
	digest_of(&chunk, 1, CHUNK_DIGEST_BYTES, ret_digest);
}

/* --- the cache -------------------------------------------------------------------------------- */

/* These two return the pointer that leads to the element, or the one at the end of the list. */
static struct chunk_set **find_set(struct chunk_cache *cache, const struct chunk_owner *owner)
{
	struct chunk_set **at = &cache->sets;

	while (*at && memcmp(&(*at)->owner, owner, sizeof(*owner)) != 0)
		at = &(*at)->next;
	return at;
}

static struct kept_chunk **find_chunk(struct chunk_set *set, const uint8_t *digest)
{
	struct kept_chunk **at = &set->chunks;

	while (*at && memcmp((*at)->digest, digest, CHUNK_DIGEST_BYTES) != 0)
		at = &(*at)->next;
	return at;
}

static void drop_chunk(struct chunk_cache *cache, struct chunk_set *set, struct kept_chunk **at)
{
	struct kept_chunk *chunk = *at;

	if (!chunk)
		return;
	*at = chunk->next;
	set->count--;
	set->bytes -= chunk->size;
	cache->bytes -= sizeof(*chunk) + chunk->size;
	free(chunk);
}

static void drop_set(struct chunk_cache *cache, struct chunk_set **at)
{
	struct chunk_set *set = *at;

	if (!set)
		return;
	while (set->chunks)
		drop_chunk(cache, set, &set->chunks);
	*at = set->next;
	cache->bytes -= sizeof(*set);
	free(set);
}

void chunk_cache_fini(struct chunk_cache *cache)
{
	while (cache->sets)
		drop_set(cache, &cache->sets);
	assert(!cache->bytes);
}

/* A chunk that is already there becomes the newest. */
static void add_chunk(struct chunk_cache *cache, struct chunk_set *set, struct bytes data)
{
	struct kept_chunk *chunk = calloc(1, sizeof(*chunk) + data.size);

	if (!chunk)
		return;
	chunk_digest(data, chunk->digest);
	chunk->size = data.size;
	memcpy(chunk->data, data.data, data.size);
	drop_chunk(cache, set, find_chunk(set, chunk->digest));
	*find_chunk(set, chunk->digest) = chunk;
	set->count++;
	set->bytes += chunk->size;
	cache->bytes += sizeof(*chunk) + chunk->size;
	while (set->count > CHUNKS_MAX || set->bytes > CHUNK_OWNER_BYTES_MAX)
		drop_chunk(cache, set, &set->chunks);
}

static void trim(struct chunk_cache *cache, int64_t now_ms)
{
	for (struct chunk_set **at = &cache->sets; *at;) {
		if (now_ms - (*at)->kept_ms > (int64_t)CHUNK_KEEP_MS)
			drop_set(cache, at);
		else
			at = &(*at)->next;
	}
	while (cache->bytes > CHUNK_CACHE_BYTES_MAX)
		drop_set(cache, &cache->sets);
}

void chunk_cache_keep(struct chunk_cache *cache, const struct chunk_owner *owner,
		      struct bytes received, size_t whole_bytes, int64_t now_ms)
{
	struct chunk_set *set = *find_set(cache, owner);

	if (!set) {
		set = malloc(sizeof(*set));
		if (!set)
			return;
		*set = (struct chunk_set){.next = cache->sets, .owner = *owner};
		cache->sets = set;
		cache->bytes += sizeof(*set);
	}
	set->kept_ms = now_ms;
	while (received.size) {
		struct bytes chunk = chunk_first(received, whole_bytes);

		add_chunk(cache, set, chunk);
		received = bytes_of(received.data + chunk.size, received.size - chunk.size);
	}
	trim(cache, now_ms);
}

void chunk_cache_list(struct chunk_cache *cache, const struct chunk_owner *owner,
		      struct buffer *digests)
{
	const struct chunk_set *set = *find_set(cache, owner);

	for (const struct kept_chunk *chunk = set ? set->chunks : NULL; chunk; chunk = chunk->next)
		if (!buffer_append(digests, bytes_of(chunk->digest, CHUNK_DIGEST_BYTES)))
			return;
}

struct bytes chunk_cache_find(struct chunk_cache *cache, const struct chunk_owner *owner,
			      const uint8_t digest[CHUNK_DIGEST_BYTES])
{
	struct chunk_set *set = *find_set(cache, owner);
	const struct kept_chunk *chunk = set ? *find_chunk(set, digest) : NULL;

	return chunk ? bytes_of(chunk->data, chunk->size) : bytes_of(NULL, 0);
}

void chunk_cache_release(struct chunk_cache *cache, const struct chunk_owner *owner,
			 struct bytes whole)
{
	struct chunk_set *set = *find_set(cache, owner);
	uint8_t digest[CHUNK_DIGEST_BYTES];

	for (struct bytes rest = whole; set && set->chunks && rest.size;) {
		struct bytes chunk = chunk_first(rest, whole.size);

		chunk_digest(chunk, digest);
		drop_chunk(cache, set, find_chunk(set, digest));
		rest = bytes_of(rest.data + chunk.size, rest.size - chunk.size);
	}
}

void chunk_cache_drop(struct chunk_cache *cache, const struct chunk_owner *owner)
{
	drop_set(cache, find_set(cache, owner));
}
