/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/vfs/page_sum.h"

#include "shim/base/crc32c.h"

#include <string.h>

static void store_le32(uint8_t *to, uint32_t number)
{
	for (int i = 0; i < 4; i++)
		to[i] = (uint8_t)(number >> (8 * i));
}

static uint32_t load_le32(const uint8_t *from)
{
	return (uint32_t)from[0] | (uint32_t)from[1] << 8 | (uint32_t)from[2] << 16 |
	       (uint32_t)from[3] << 24;
}

static uint32_t sum_of(const uint8_t *page, int64_t number)
{
	uint8_t text[4];

	store_le32(text, (uint32_t)number);
	return crc32c(crc32c(0, bytes_of(text, 4)), bytes_of(page, PAGE_SUMMED_BYTES));
}

void page_sum_set(uint8_t *page, int64_t number)
{
	store_le32(page + PAGE_SUMMED_BYTES, sum_of(page, number));
}

bool page_sum_fits(const uint8_t *page, int64_t number)
{
	return load_le32(page + PAGE_SUMMED_BYTES) == sum_of(page, number);
}

/* How the bits of a byte that differ change the sum, when `change` is how those before it do. */
static uint32_t follow(uint32_t change, uint8_t bits)
{
	return ~crc32c(~change, bytes_of(&bits, 1));
}

/* Returns the position of the bit that explains a wrong checksum, or -1.  The effect of a bit on
 * the checksum depends only on how many bytes follow it, and no two bits have the same effect. */
static int find_flipped_bit(const uint8_t *page, int64_t number)
{
	uint32_t stored = load_le32(page + PAGE_SUMMED_BYTES);
	uint32_t difference = stored ^ sum_of(page, number);
	uint32_t changes[8];

	if (!stored || !difference)
		return -1;
	if (!(difference & (difference - 1)))
		return PAGE_SUMMED_BYTES * 8 + __builtin_ctz(difference);
	for (int bit = 0; bit < 8; bit++)
		changes[bit] = follow(0, (uint8_t)(1u << bit));
	for (int byte = PAGE_SUMMED_BYTES - 1; byte >= 0; byte--)
		for (int bit = 0; bit < 8; bit++) {
			if (changes[bit] == difference)
				return byte * 8 + bit;
			changes[bit] = follow(changes[bit], 0);
		}
	return -1;
}

enum page_state page_state(const uint8_t *page, int64_t number)
{
	if (page_sum_fits(page, number))
		return PAGE_SOUND;
	return find_flipped_bit(page, number) < 0 ? PAGE_FOREIGN : PAGE_FLIPPED;
}

bool page_sum_correct(uint8_t *page, int64_t number)
{
	int bit = find_flipped_bit(page, number);

	if (bit >= 0)
		page[bit / 8] ^= (uint8_t)(1u << bit % 8);
	return bit >= 0;
}

/* The difference from the checksum for number 0 is shifted back to where the number entered. */
uint32_t page_sum_number(const uint8_t *page)
{
	const uint32_t polynomial = 0x82f63b78;
	uint32_t stored = load_le32(page + PAGE_SUMMED_BYTES), number = stored ^ sum_of(page, 0);

	for (int bit = 0; bit < 8 * (4 + PAGE_SUMMED_BYTES); bit++)
		number = number >> 31 ? (number ^ polynomial) << 1 | 1 : number << 1;
	return stored ? number : 0;
}
