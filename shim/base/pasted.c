/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/pasted.h"

#include <string.h>

static bool is_letter(uint8_t byte)
{
	return (byte >= 'A' && byte <= 'Z') || (byte >= 'a' && byte <= 'z') ||
	       (byte >= '0' && byte <= '9') || (byte && strchr("+/-_", byte));
}

/* The token may end at any character that is not base64, so each such position is tried. */
static bool is_whole(struct bytes text, pasted_fn *fn, void *context)
{
	uint8_t letters[PASTED_BYTES_MAX];
	size_t size = 0, tried = 0;
	bool is = false;

	for (size_t i = 0; i <= text.size && !is; i++) {
		if (i < text.size && is_letter(text.data[i])) {
			if (size == sizeof(letters))
				break;
			letters[size++] = text.data[i];
		} else if (size > tried) {
			is = fn(context, bytes_of(letters, size));
			tried = size;
		}
	}
	explicit_bzero(letters, sizeof(letters));
	return is;
}

enum pasted pasted_find(struct bytes text, const char *prefix, pasted_fn *fn, void *context)
{
	const uint8_t *at = text.size ? memmem(text.data, text.size, prefix, strlen(prefix)) : NULL;
	size_t before = at ? (size_t)(at - text.data) + strlen(prefix) : 0;

	if (!at)
		return PASTED_OTHER;
	return is_whole(bytes_of(text.data + before, text.size - before), fn, context)
		       ? PASTED_WHOLE
		       : PASTED_TORN;
}
