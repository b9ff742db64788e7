/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/workspace.h"

#include "api/writer.h"
#include "shim/base/grow.h"

#include <stdarg.h>
#include <stdio.h>

void workspace_init(struct workspace *work)
{
	arena_init(&work->arena, FLEET_WORK_BYTES_MAX);
	work->failed = false;
}

void workspace_fini(struct workspace *work)
{
	arena_fini(&work->arena);
}

void *workspace_array(struct workspace *work, size_t count, size_t size)
{
	void *array = arena_calloc(&work->arena, count ? count : 1, size);

	work->failed |= !array;
	return array;
}

bool workspace_grow(struct workspace *work, void *list, size_t count, size_t *capacity, size_t size)
{
	if (count < *capacity || grow_in_arena(&work->arena, list, capacity, 32, size))
		return true;
	work->failed = true;
	return false;
}

struct bytes workspace_format(struct workspace *work, const char *format, ...)
{
	va_list args;
	char *text;
	int size;

	va_start(args, format);
	size = vsnprintf(NULL, 0, format, args);
	va_end(args);
	text = workspace_array(work, (size_t)size + 1, 1);
	if (!text)
		return BYTES_LITERAL("");
	va_start(args, format);
	vsnprintf(text, (size_t)size + 1, format, args);
	va_end(args);
	return bytes_of(text, (size_t)size);
}

struct bytes workspace_join(struct workspace *work, const struct bytes *parts, size_t count)
{
	size_t size = 0;
	uint8_t *joined;

	for (size_t i = 0; i < count; i++)
		size += parts[i].size;
	joined = workspace_array(work, size + 1, 1);
	if (!joined)
		return BYTES_LITERAL("");
	size = 0;
	for (size_t i = 0; i < count; size += parts[i++].size)
		if (parts[i].size)
			memcpy(joined + size, parts[i].data, parts[i].size);
	return bytes_of(joined, size);
}

struct bytes workspace_field(struct workspace *work, uint32_t number, struct bytes content)
{
	uint8_t head[2 * PB_VARINT_BYTES_MAX];
	size_t size = (size_t)(pb_put_message(head, number, content.size) - head);

	return WORKSPACE_JOIN(work, bytes_of(head, size), content);
}

struct bytes workspace_number(struct workspace *work, uint32_t number, int64_t value)
{
	uint8_t field[2 * PB_VARINT_BYTES_MAX];
	uint8_t *end =
		pb_put_varint(pb_put_varint(field, pb_tag(number, FIELD_VARINT)), (uint64_t)value);
	size_t size = (size_t)(end - field);

	return WORKSPACE_JOIN(work, bytes_of(field, size));
}

void text_set(char *to, size_t to_bytes, const char *text)
{
	size_t size = text ? strnlen(text, to_bytes - 1) : 0;

	if (size)
		memmove(to, text, size);
	to[size] = 0;
}

void message_set(char message[FLEET_MESSAGE_BYTES], const char *format, ...)
{
	size_t end = FLEET_MESSAGE_BYTES - 2;
	va_list args;
	int size;

	va_start(args, format);
	size = vsnprintf(message, FLEET_MESSAGE_BYTES, format, args);
	va_end(args);
	if (size < FLEET_MESSAGE_BYTES)
		return;
	while (end && ((uint8_t)message[end] & 0xc0) == 0x80)
		end--;
	message[end] = 0;
}
