/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/grow.h"

#include <stdlib.h>

bool join_in_arena(struct arena *arena, const struct bytes *parts, size_t count,
		   struct bytes *ret_joined)
{
	size_t size = 0;
	uint8_t *at;

	for (size_t i = 0; i < count; i++)
		size += parts[i].size;
	at = arena_alloc(arena, size);
	if (!at)
		return false;
	*ret_joined = bytes_of(at, size);
	for (size_t i = 0; i < count; i++)
		if (parts[i].size)
			at = mempcpy(at, parts[i].data, parts[i].size);
	return true;
}

bool grow_in_arena(struct arena *arena, void *list, size_t *capacity, size_t first, size_t size)
{
	size_t wanted = *capacity ? *capacity * 2 : first;
	void *old, *grown = arena_alloc(arena, wanted * size);

	if (!grown)
		return false;
	memcpy(&old, list, sizeof(old));
	if (*capacity)
		memcpy(grown, old, *capacity * size);
	memcpy(list, &grown, sizeof(grown));
	*capacity = wanted;
	return true;
}

bool grow_on_heap(void *list, size_t *capacity, size_t first, size_t size)
{
	size_t wanted = *capacity ? *capacity * 2 : first;
	void *grown;

	memcpy(&grown, list, sizeof(grown));
	grown = reallocarray(grown, wanted, size);
	if (!grown)
		return false;
	memcpy(list, &grown, sizeof(grown));
	*capacity = wanted;
	return true;
}
