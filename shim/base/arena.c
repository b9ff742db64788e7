/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/arena.h"

#include "shim/base/block_cache.h"

#include <assert.h>
#include <stdalign.h>

#define BLOCK_BYTES_MIN 2048
#define KEPT_BYTES_MAX (64u * 1024)

struct arena_block {
	struct arena_block *next;
	size_t size;
	size_t used;
	alignas(max_align_t) uint8_t data[];
};

void arena_init(struct arena *arena, size_t bytes_max)
{
	*arena = (struct arena){.bytes_max = bytes_max};
}

void arena_fini(struct arena *arena)
{
	struct arena_block *block = arena->blocks;

	while (block) {
		struct arena_block *next = block->next;

		if (arena->meter)
			meter_sub(arena->meter, block->size);
		block_cache_free(block);
		block = next;
	}
	arena->blocks = NULL;
	arena->used_bytes = 0;
	arena->room_bytes = 0;
}

static struct arena_block *block_new(struct arena *arena, size_t size)
{
	struct arena_block *block = block_cache_alloc(sizeof *block + size);

	if (!block)
		return NULL;
	*block = (struct arena_block){.size = size};
	arena->room_bytes += sizeof *block + size;
	if (arena->meter)
		meter_add(arena->meter, size);
	return block;
}

void arena_reset(struct arena *arena)
{
	struct arena_block *block = arena->blocks;
	size_t wanted = arena->used_bytes;

	if (block && !block->next && block->size <= KEPT_BYTES_MAX) {
		block->used = 0;
		arena->used_bytes = 0;
		return;
	}
	arena_fini(arena);
	if (wanted > BLOCK_BYTES_MIN)
		arena->blocks = block_new(arena, wanted < KEPT_BYTES_MAX ? wanted : KEPT_BYTES_MAX);
}

/* A request larger than what is usual gets a block of its own size, placed behind the current one
 * so that the current one's room is not lost. */
static void *arena_grow(struct arena *arena, size_t size)
{
	size_t block_size = size > BLOCK_BYTES_MIN ? size : BLOCK_BYTES_MIN;
	struct arena_block *block = block_new(arena, block_size);

	if (!block)
		return NULL;
	block->used = size;
	if (arena->blocks && size > BLOCK_BYTES_MIN / 2) {
		block->next = arena->blocks->next;
		arena->blocks->next = block;
	} else {
		block->next = arena->blocks;
		arena->blocks = block;
	}
	return block->data;
}

void *arena_alloc(struct arena *arena, size_t size)
{
	const size_t align = alignof(max_align_t);
	struct arena_block *block = arena->blocks;
	void *memory;

	if (size > arena->bytes_max || arena->used_bytes > arena->bytes_max - size)
		return NULL;
	size = (size + align - 1) & ~(align - 1);
	if (!size)
		size = align;
	if (block && block->size - block->used >= size) {
		memory = block->data + block->used;
		block->used += size;
	} else {
		memory = arena_grow(arena, size);
	}
	if (memory)
		arena->used_bytes += size;
	return memory;
}

void *arena_calloc(struct arena *arena, size_t count, size_t size)
{
	size_t total;
	void *memory;

	if (__builtin_mul_overflow(count, size, &total))
		return NULL;
	memory = arena_alloc(arena, total);
	if (memory)
		memset(memory, 0, total);
	return memory;
}

bool arena_copy(struct arena *arena, struct bytes source, struct bytes *ret_copy)
{
	uint8_t *memory;

	if (!source.size) {
		*ret_copy = bytes_of(NULL, 0);
		return true;
	}
	memory = arena_alloc(arena, source.size);
	if (!memory)
		return false;
	memcpy(memory, source.data, source.size);
	*ret_copy = bytes_of(memory, source.size);
	return true;
}

char *arena_text(struct arena *arena, struct bytes source)
{
	char *text = arena_calloc(arena, source.size + 1, 1);

	if (text && source.size)
		memcpy(text, source.data, source.size);
	return text;
}
