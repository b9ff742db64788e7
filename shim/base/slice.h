/* SPDX-License-Identifier: Apache-2.0 */
/* slice.h - splits and joins byte strings that are not NUL-terminated.
 *
 * Ownership: the parts of a split point into the original text.  No side effects; any thread. */
#ifndef SHIM_BASE_SLICE_H
#define SHIM_BASE_SLICE_H

#include "shim/base/arena.h"

static inline bool slice_is(struct bytes text, const char *word)
{
	return bytes_equal(text, bytes_of_string(word));
}

/* Returns the text before the first separator, or the whole text if it has none. */
static inline struct bytes slice_until(struct bytes text, char separator)
{
	const uint8_t *end = text.size ? memchr(text.data, separator, text.size) : NULL;

	return bytes_of(text.data, end ? (size_t)(end - text.data) : text.size);
}

/* Like slice_until(), and also removes that part and its separator from the text. */
static inline struct bytes slice_cut(struct bytes *text, char separator)
{
	struct bytes first = slice_until(*text, separator);
	size_t size = first.size + (first.size < text->size);

	if (size)
		*text = bytes_of(text->data + size, text->size - size);
	return first;
}

/* Removes the prefix.  Returns false, and leaves the text unchanged, if it lacks the prefix. */
static inline bool slice_skip(struct bytes *text, const char *prefix)
{
	size_t size = strlen(prefix);

	if (text->size < size || memcmp(text->data, prefix, size) != 0)
		return false;
	*text = bytes_of(text->data + size, text->size - size);
	return true;
}

/* Returns the position of the first of these characters, or the size if the text has none. */
size_t slice_find_any(struct bytes text, const char *characters);
/* Removes the white space around the text. */
struct bytes slice_trim(struct bytes text);

/* Concatenates the parts in the arena.  Returns false if memory runs out. */
bool slice_join(struct arena *arena, const struct bytes *parts, size_t count,
		struct bytes *ret_text);
/* Writes two lowercase hex digits for each byte and a NUL, and returns ret_text. */
char *slice_hex(const uint8_t *data, size_t size, char *ret_text);

#endif
