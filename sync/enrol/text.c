/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/text.h"

#include "shim/base/slice.h"

#include <assert.h>
#include <stdio.h>

#define HEX_BYTES_MAX 32 /* keys and digests */

bool line_next(struct bytes *text, struct bytes *ret_line)
{
	if (!text->size)
		return false;
	*ret_line = slice_trim(slice_cut(text, '\n'));
	return true;
}

bool line_split(struct bytes line, struct bytes *ret_name, struct bytes *ret_value)
{
	struct bytes value = line, name = slice_cut(&value, ':');

	if (!name.size || name.size == line.size)
		return false;
	*ret_name = slice_trim(name);
	*ret_value = slice_trim(value);
	return true;
}

bool take_text(struct bytes text, char *to, size_t to_bytes)
{
	if (text.size >= to_bytes || (text.size && memchr(text.data, 0, text.size)))
		return false;
	if (text.size)
		memcpy(to, text.data, text.size);
	to[text.size] = 0;
	return true;
}

/* --- bytes ------------------------------------------------------------------------------------ */

bool put_hex(struct buffer *text, const char *name, struct bytes value)
{
	char digits[2 * HEX_BYTES_MAX + 1];

	assert(value.size <= HEX_BYTES_MAX);
	return buffer_append_format(text, "%s: %s\n", name,
				    slice_hex(value.data, value.size, digits));
}

static int digit_of(uint8_t letter)
{
	if (letter >= '0' && letter <= '9')
		return letter - '0';
	letter |= 0x20;
	return letter >= 'a' && letter <= 'f' ? letter - 'a' + 10 : -1;
}

bool take_hex(struct bytes text, uint8_t *to, size_t size)
{
	if (text.size != 2 * size)
		return false;
	for (size_t i = 0; i < size; i++) {
		int high = digit_of(text.data[2 * i]), low = digit_of(text.data[2 * i + 1]);

		if (high < 0 || low < 0)
			return false;
		to[i] = (uint8_t)(high << 4 | low);
	}
	return true;
}

/* --- times and profiles ----------------------------------------------------------------------- */

bool put_time(struct buffer *text, const char *name, int64_t time_s)
{
	char words[TIME_TEXT_BYTES];

	return buffer_append_format(text, "%s: %s\n", name, time_print(time_s, words));
}

bool take_time(struct bytes text, int64_t *ret_time_s)
{
	char copy[TIME_TEXT_BYTES], again[TIME_TEXT_BYTES];

	if (!take_text(text, copy, sizeof(copy)) || !time_parse(copy, ret_time_s))
		return false;
	/* The 31st of February is no day. */
	time_print(*ret_time_s, again);
	return *ret_time_s > 0 && !strcmp(copy, again);
}

bool take_profile(struct bytes text, bool *ret_is_shared)
{
	*ret_is_shared = slice_is(text, "shared");
	return *ret_is_shared || slice_is(text, "twin");
}
