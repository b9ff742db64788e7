/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/db/wal_sum.h"

#include "shim/store/vfs/wal_format.h"

/* Converts between a big-endian number and the word that the checksum reads in its place. */
static uint32_t as_word(struct wal_layout layout, uint32_t number)
{
	return layout.is_big_endian ? number : __builtin_bswap32(number);
}

static uint32_t load_word(struct wal_layout layout, const uint8_t *from)
{
	return as_word(layout, load_be32(from));
}

static void store_word(struct wal_layout layout, uint8_t *to, uint32_t word)
{
	for (int i = 0; i < 4; i++)
		to[i] = (uint8_t)(as_word(layout, word) >> (24 - 8 * i));
}

static struct wal_sum add(struct wal_layout layout, struct wal_sum sum, const uint8_t *data,
			  size_t bytes)
{
	for (size_t i = 0; i < bytes; i += 8) {
		sum.a += load_word(layout, data + i) + sum.b;
		sum.b += load_word(layout, data + i + 4) + sum.a;
	}
	return sum;
}

/* The inverse of add(). */
static struct wal_sum subtract(struct wal_layout layout, struct wal_sum sum, const uint8_t *data,
			       size_t bytes)
{
	for (size_t i = bytes; i; i -= 8) {
		sum.b -= load_word(layout, data + i - 4) + sum.a;
		sum.a -= load_word(layout, data + i - 8) + sum.b;
	}
	return sum;
}

struct wal_sum wal_sum_load(const uint8_t *from)
{
	return (struct wal_sum){load_be32(from), load_be32(from + 4)};
}

struct wal_sum wal_sum_of_header(struct wal_layout layout, const uint8_t *header)
{
	return add(layout, (struct wal_sum){0}, header, WAL_SUM_OFFSET);
}

struct wal_sum wal_sum_of_frame(struct wal_layout layout, struct wal_sum before,
				const uint8_t *frame)
{
	before = add(layout, before, frame, FRAME_SALT_OFFSET);
	return add(layout, before, frame + FRAME_HEADER_BYTES, layout.page_bytes);
}

/* The header's only unknown word is its checkpoint counter, which leaves 32 bits to compare. */
bool wal_sum_recover_header(struct wal_layout layout, const uint8_t *frame, struct wal_sum *ret_sum)
{
	struct wal_sum sum = wal_sum_load(frame + FRAME_SUM_OFFSET);
	uint32_t expected = 2 * as_word(layout, WAL_MAGIC | layout.is_big_endian) +
			    as_word(layout, WAL_VERSION) +
			    as_word(layout, (uint32_t)layout.page_bytes);

	sum = subtract(layout, sum, frame + FRAME_HEADER_BYTES, layout.page_bytes);
	sum = subtract(layout, sum, frame, FRAME_SALT_OFFSET);
	if (subtract(layout, sum, frame + FRAME_SALT_OFFSET, WAL_SALT_BYTES).a != expected)
		return false;
	*ret_sum = sum;
	return true;
}

/* Each word turns the pair (a, b) into (b, a + b + word).  An error in one word therefore starts as
 * the difference (0, error), and the loop follows the final difference back to such a pair. */
struct wal_diagnosis wal_sum_diagnose(struct wal_layout layout, struct wal_sum before,
				      const uint8_t *frame)
{
	struct wal_sum stored = wal_sum_load(frame + FRAME_SUM_OFFSET);
	struct wal_sum computed = wal_sum_of_frame(layout, before, frame);
	struct wal_sum error = {stored.a - computed.a, stored.b - computed.b};
	struct wal_diagnosis found = {0};

	for (size_t at = FRAME_HEADER_BYTES + layout.page_bytes - 4; at >= FRAME_HEADER_BYTES;
	     at -= 4) {
		uint32_t word = load_word(layout, frame + at);
		uint32_t changed = __builtin_bswap32(as_word(layout, word ^ (word + error.b)));

		if (!error.a && __builtin_popcount(changed) == 1) {
			found.flips++;
			found.bit = (uint32_t)at * 8 + (uint32_t)__builtin_ctz(changed);
		}
		error = (struct wal_sum){error.b - error.a, error.a};
	}
	store_word(layout, found.fields, load_word(layout, frame) + error.a);
	store_word(layout, found.fields + 4, load_word(layout, frame + 4) + error.b - error.a);
	return found;
}
