/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/slice.h"

#include <ctype.h>

size_t slice_find_any(struct bytes text, const char *characters)
{
	size_t at = 0;

	while (at < text.size && !(text.data[at] && strchr(characters, text.data[at])))
		at++;
	return at;
}

struct bytes slice_trim(struct bytes text)
{
	while (text.size && isspace(text.data[0]))
		text = bytes_of(text.data + 1, text.size - 1);
	while (text.size && isspace(text.data[text.size - 1]))
		text.size--;
	return text;
}

bool slice_join(struct arena *arena, const struct bytes *parts, size_t count,
		struct bytes *ret_text)
{
	size_t size = 0;
	uint8_t *text, *at;

	for (size_t i = 0; i < count; i++)
		size += parts[i].size;
	text = at = arena_alloc(arena, size + 1);
	if (!text)
		return false;
	for (size_t i = 0; i < count; i++)
		if (parts[i].size)
			at = mempcpy(at, parts[i].data, parts[i].size);
	*ret_text = bytes_of(text, size);
	return true;
}

char *slice_hex(const uint8_t *data, size_t size, char *ret_text)
{
	static const char digits[] = "0123456789abcdef";

	for (size_t i = 0; i < size; i++) {
		ret_text[2 * i] = digits[data[i] >> 4];
		ret_text[2 * i + 1] = digits[data[i] & 15];
	}
	ret_text[2 * size] = 0;
	return ret_text;
}
