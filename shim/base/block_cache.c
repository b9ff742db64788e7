/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/block_cache.h"

#include <assert.h>
#include <malloc.h>
#include <stdlib.h>
#include <string.h>

#ifdef __has_feature
#if __has_feature(address_sanitizer)
#define IS_SANITIZED 1
#endif
#endif
#if !defined(IS_SANITIZED) && defined(__SANITIZE_ADDRESS__)
#define IS_SANITIZED 1
#endif

/* The size classes are those of glibc (24, 40, 56, ... bytes), so rounding up wastes nothing. */
#define CLASS_FIRST_BYTES 24
#define CLASS_STEP_BYTES 16
#define CLASS_COUNT (BLOCK_CACHE_BLOCK_BYTES_MAX / CLASS_STEP_BYTES)

struct cached_block {
	struct cached_block *next;
};

struct block_class {
	struct cached_block *first;
	/* Blocks allocated since the last flush and not yet replaced.  The class accepts only this
	 * many, so blocks that other threads allocate do not fill the cache. */
	size_t lent;
};

struct block_cache {
	size_t bytes;
	struct block_class classes[CLASS_COUNT];
};

static _Thread_local struct block_cache *cache;

static size_t class_bytes(size_t index)
{
	return CLASS_FIRST_BYTES + index * CLASS_STEP_BYTES;
}

void block_cache_start(void)
{
	assert(!cache);
#ifndef IS_SANITIZED
	cache = calloc(1, sizeof(*cache));
#endif
}

void block_cache_stop(void)
{
	block_cache_flush();
	free(cache);
	cache = NULL;
}

void *block_cache_alloc(size_t size)
{
	struct cached_block *block;
	size_t index = 0;

	if (!cache || size > BLOCK_CACHE_BLOCK_BYTES_MAX)
		return malloc(size);
	if (size > CLASS_FIRST_BYTES)
		index = (size - CLASS_FIRST_BYTES + CLASS_STEP_BYTES - 1) / CLASS_STEP_BYTES;
	cache->classes[index].lent++;
	block = cache->classes[index].first;
	if (!block)
		return malloc(class_bytes(index));
	cache->classes[index].first = block->next;
	cache->bytes -= class_bytes(index);
	return block;
}

void *block_cache_calloc(size_t count, size_t size)
{
	size_t total;
	void *block;

	if (__builtin_mul_overflow(count, size, &total))
		return NULL;
	if (total > BLOCK_CACHE_BLOCK_BYTES_MAX)
		return calloc(count, size);
	block = block_cache_alloc(total);
	return block ? memset(block, 0, total) : NULL;
}

void block_cache_free(void *block)
{
	struct cached_block *cached = block;
	size_t size, index;

	if (!block)
		return;
	size = cache ? malloc_usable_size(block) : 0;
	index = size < CLASS_FIRST_BYTES ? CLASS_COUNT
					 : (size - CLASS_FIRST_BYTES) / CLASS_STEP_BYTES;
	if (index >= CLASS_COUNT || !cache->classes[index].lent ||
	    cache->bytes + size > BLOCK_CACHE_BYTES_MAX) {
		free(block);
		return;
	}
	assert(cached != cache->classes[index].first); /* a double free */
	cached->next = cache->classes[index].first;
	cache->classes[index].first = cached;
	cache->classes[index].lent--;
	cache->bytes += class_bytes(index);
}

size_t block_cache_bytes(void)
{
	return cache ? cache->bytes : 0;
}

void block_cache_flush(void)
{
	if (!cache)
		return;
	for (size_t i = 0; i < CLASS_COUNT; i++) {
		struct cached_block *next;

		for (struct cached_block *block = cache->classes[i].first; block; block = next) {
			next = block->next;
			free(block);
		}
	}
	memset(cache, 0, sizeof(*cache));
}
