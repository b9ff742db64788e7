/* SPDX-License-Identifier: Apache-2.0 */
/* slice.h - takes texts apart that are no C strings, and puts them together.
 *
 * Ownership: parts point into the text that they are of.  Pure; any thread. */
#ifndef SYNC_SLICE_H
#define SYNC_SLICE_H

#include "shim/base/arena.h"

static inline bool slice_is(struct bytes text, const char *word)
{
	return bytes_equal(text, bytes_of_string(word));
}

/* What stands before the first separator; all of it where there is none. */
static inline struct bytes slice_until(struct bytes text, char separator)
{
	const uint8_t *end = text.size ? memchr(text.data, separator, text.size) : NULL;

	return bytes_of(text.data, end ? (size_t)(end - text.data) : text.size);
}

/* The same, which is taken off the text with its separator. */
static inline struct bytes slice_cut(struct bytes *text, char separator)
{
	struct bytes first = slice_until(*text, separator);
	size_t size = first.size + (first.size < text->size);

	if (size)
		*text = bytes_of(text->data + size, text->size - size);
	return first;
}

/* Takes the prefix off; false: the text does not begin with it, and stays. */
static inline bool slice_skip(struct bytes *text, const char *prefix)
{
	size_t size = strlen(prefix);

	if (text->size < size || memcmp(text->data, prefix, size) != 0)
		return false;
	*text = bytes_of(text->data + size, text->size - size);
	return true;
}

/* One after the other, in the arena; false: no memory. */
bool slice_join(struct arena *arena, const struct bytes *parts, size_t count,
		struct bytes *ret_text);
/* Two small digits for each byte, and a NUL; gives the text. */
char *slice_hex(const uint8_t *data, size_t size, char *ret_text);

#endif
