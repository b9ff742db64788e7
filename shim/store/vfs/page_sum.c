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

/* Which sums differ by one bit does not depend on what else is in the page, only on how many bytes
 * follow that bit. */
static bool is_one_bit(uint32_t difference)
{
	uint32_t changes[8];

	if (!(difference & (difference - 1)))
		return true; /* of the sum itself */
	for (int bit = 0; bit < 8; bit++)
		changes[bit] = follow(0, (uint8_t)(1u << bit));
	for (int after = 0; after < PAGE_SUMMED_BYTES; after++)
		for (int bit = 0; bit < 8; bit++) {
			if (changes[bit] == difference)
				return true;
			changes[bit] = follow(changes[bit], 0);
		}
	return false;
}

enum page_state page_state(const uint8_t *page, int64_t number)
{
	uint32_t stored = load_le32(page + PAGE_SUMMED_BYTES);
	uint32_t difference = stored ^ sum_of(page, number);

	if (!difference)
		return PAGE_SOUND;
	return stored && is_one_bit(difference) ? PAGE_FLIPPED : PAGE_FOREIGN;
}
