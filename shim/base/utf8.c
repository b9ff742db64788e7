/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/utf8.h"

/* How many bytes follow a lead byte, and what the first of them may be: this excludes overlong
 * forms, surrogates and what lies above U+10FFFF. */
static bool lead_of(uint8_t lead, size_t *ret_more, uint8_t *ret_low, uint8_t *ret_high)
{
	*ret_low = lead == 0xe0 ? 0xa0 : lead == 0xf0 ? 0x90 : 0x80;
	*ret_high = lead == 0xed ? 0x9f : lead == 0xf4 ? 0x8f : 0xbf;
	*ret_more = lead < 0x80 ? 0 : lead < 0xe0 ? 1 : lead < 0xf0 ? 2 : 3;
	return lead < 0x80 || (lead >= 0xc2 && lead <= 0xf4);
}

size_t utf8_size(struct bytes text)
{
	uint8_t low, high;
	size_t more;

	if (!text.size || !lead_of(text.data[0], &more, &low, &high) || text.size <= more)
		return 0;
	for (size_t i = 1; i <= more; i++, low = 0x80, high = 0xbf)
		if (text.data[i] < low || text.data[i] > high)
			return 0;
	return more + 1;
}

bool utf8_is_valid(struct bytes text)
{
	while (text.size) {
		size_t size = utf8_size(text);

		if (!size)
			return false;
		text = bytes_of(text.data + size, text.size - size);
	}
	return true;
}

size_t utf8_count(struct bytes text)
{
	size_t count = 0;

	for (size_t i = 0; i < text.size; i++)
		count += (text.data[i] & 0xc0) != 0x80;
	return count;
}

size_t utf8_fit(struct bytes text, size_t bytes_max)
{
	size_t size = bytes_max;

	if (text.size <= bytes_max)
		return text.size;
	while (size && bytes_max - size < 3 && (text.data[size] & 0xc0) == 0x80)
		size--;
	return size;
}
