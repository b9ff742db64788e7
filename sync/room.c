/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/room.h"

bool room_join(struct arena *arena, const struct bytes *parts, size_t count,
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
