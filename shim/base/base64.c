/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/base64.h"

size_t base64_encode(char *to, struct bytes from, enum base64_alphabet alphabet)
{
	const char *letters =
		alphabet == BASE64_URL
			? "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
			: "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
	size_t size = 0, rest = from.size % 3, i = 0;

	for (; i < from.size - rest; i += 3) {
		uint32_t bits = (uint32_t)from.data[i] << 16 | (uint32_t)from.data[i + 1] << 8 |
				from.data[i + 2];

		to[size++] = letters[bits >> 18];
		to[size++] = letters[bits >> 12 & 63];
		to[size++] = letters[bits >> 6 & 63];
		to[size++] = letters[bits & 63];
	}
	if (rest) {
		uint32_t bits = (uint32_t)from.data[i] << 16;

		if (rest == 2)
			bits |= (uint32_t)from.data[i + 1] << 8;
		for (size_t letter = 0; letter <= rest; letter++)
			to[size++] = letters[bits >> (18 - 6 * letter) & 63];
	}
	while (alphabet == BASE64_STANDARD && size % 4)
		to[size++] = '=';
	to[size] = 0;
	return size;
}

static int letter_value(uint8_t c, bool is_url)
{
	if (c >= 'A' && c <= 'Z')
		return c - 'A';
	if (c >= 'a' && c <= 'z')
		return c - 'a' + 26;
	if (c >= '0' && c <= '9')
		return c - '0' + 52;
	if (c == (is_url ? '-' : '+'))
		return 62;
	return c == (is_url ? '_' : '/') ? 63 : -1;
}

bool base64_decode(uint8_t *to, struct bytes text, enum base64_alphabet alphabet, size_t *ret_size)
{
	size_t size = 0;
	uint32_t bits = 0;

	if (text.size % 4 == 1)
		return false;
	for (size_t i = 0; i < text.size; i++) {
		int value = letter_value(text.data[i], alphabet == BASE64_URL);

		if (value < 0)
			return false;
		bits = bits << 6 | (uint32_t)value;
		/* Every letter except the first of each four completes a byte. */
		if (i % 4)
			to[size++] = (uint8_t)(bits >> (6 - 2 * (i % 4)));
	}
	*ret_size = size;
	return true;
}
