/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/crc32c.h"

#include <pthread.h>

#define POLYNOMIAL 0x82f63b78u /* Castagnoli, bit-reversed */
#define SLICES 8	       /* bytes taken at one step: one table for each */

/* Written once under tables_once, constant afterwards. */
static uint32_t tables[SLICES][256];
static pthread_once_t tables_once = PTHREAD_ONCE_INIT;

static void tables_fill(void)
{
	for (uint32_t byte = 0; byte < 256; byte++) {
		uint32_t crc = byte;

		for (int bit = 0; bit < 8; bit++)
			crc = (crc >> 1) ^ (crc & 1 ? POLYNOMIAL : 0);
		tables[0][byte] = crc;
	}
	for (int slice = 1; slice < SLICES; slice++) {
		for (uint32_t byte = 0; byte < 256; byte++) {
			uint32_t crc = tables[slice - 1][byte];

			tables[slice][byte] = (crc >> 8) ^ tables[0][crc & 0xff];
		}
	}
}

static uint32_t load_le32(const uint8_t *data)
{
	return (uint32_t)data[0] | (uint32_t)data[1] << 8 | (uint32_t)data[2] << 16 |
	       (uint32_t)data[3] << 24;
}

uint32_t crc32c_portable(uint32_t previous, struct bytes bytes)
{
	const uint8_t *data = bytes.data;
	size_t left = bytes.size;
	uint32_t crc = ~previous;

	pthread_once(&tables_once, tables_fill);
	for (; left >= SLICES; data += SLICES, left -= SLICES) {
		uint32_t low = crc ^ load_le32(data);
		uint32_t high = load_le32(data + 4);

		crc = tables[7][low & 0xff] ^ tables[6][low >> 8 & 0xff] ^
		      tables[5][low >> 16 & 0xff] ^ tables[4][low >> 24] ^ tables[3][high & 0xff] ^
		      tables[2][high >> 8 & 0xff] ^ tables[1][high >> 16 & 0xff] ^
		      tables[0][high >> 24];
	}
	for (; left; data++, left--)
		crc = (crc >> 8) ^ tables[0][(crc ^ *data) & 0xff];
	return ~crc;
}

/* --- with the processor's instruction --------------------------------------------------------- */

#if defined(__x86_64__)
#define WITH_CRC __attribute__((target("sse4.2")))
#define STEP_WORD(crc, word) __builtin_ia32_crc32di(crc, word)
#define STEP_BYTE(crc, byte) __builtin_ia32_crc32qi(crc, byte)

static bool has_instruction(void)
{
	return __builtin_cpu_supports("sse4.2");
}
#elif defined(__aarch64__) && defined(__AARCH64EL__)
#include <asm/hwcap.h>
#include <sys/auxv.h>

#define WITH_CRC __attribute__((target("+crc")))
#define STEP_WORD(crc, word) __builtin_aarch64_crc32cx((uint32_t)(crc), word)
#define STEP_BYTE(crc, byte) __builtin_aarch64_crc32cb(crc, byte)

static bool has_instruction(void)
{
	return getauxval(AT_HWCAP) & HWCAP_CRC32;
}
#endif

#ifdef WITH_CRC
/* The instruction's result is there after three cycles, but one can begin in each: so three lanes
 * of a block are summed side by side and put together by what LANE_BYTES zeros make of a sum. */
#define LANE_BYTES 168
#define BLOCK_BYTES ((size_t)3 * LANE_BYTES)

/* Written once under shifts_once: [i][byte] is for byte i of a sum, the lowest first. */
static uint32_t shifts[4][256];
static pthread_once_t shifts_once = PTHREAD_ONCE_INIT;

static void shifts_fill(void)
{
	static const uint8_t zeros[LANE_BYTES];

	for (int i = 0; i < 4; i++)
		for (uint32_t byte = 0; byte < 256; byte++)
			shifts[i][byte] = ~crc32c_portable(~(byte << (8 * i)),
							   bytes_of(zeros, sizeof(zeros)));
}

static uint32_t shift_lane(uint32_t crc)
{
	return shifts[0][crc & 0xff] ^ shifts[1][crc >> 8 & 0xff] ^ shifts[2][crc >> 16 & 0xff] ^
	       shifts[3][crc >> 24];
}

static inline uint64_t load_word(const uint8_t *data)
{
	uint64_t word;

	memcpy(&word, data, sizeof(word));
	return word;
}

WITH_CRC static uint32_t block_crc(uint32_t crc, const uint8_t *data)
{
	uint64_t first = crc, second = 0, third = 0; /* narrowing each step costs a cycle on x86 */

	for (size_t i = 0; i < LANE_BYTES; i += sizeof(uint64_t)) {
		first = STEP_WORD(first, load_word(data + i));
		second = STEP_WORD(second, load_word(data + LANE_BYTES + i));
		third = STEP_WORD(third, load_word(data + 2 * LANE_BYTES + i));
	}
	return shift_lane(shift_lane((uint32_t)first) ^ (uint32_t)second) ^ (uint32_t)third;
}

WITH_CRC static uint32_t crc32c_instruction(uint32_t previous, struct bytes bytes)
{
	const uint8_t *data = bytes.data;
	size_t left = bytes.size;
	uint32_t crc = ~previous;

	if (left >= BLOCK_BYTES)
		pthread_once(&shifts_once, shifts_fill);
	for (; left >= BLOCK_BYTES; data += BLOCK_BYTES, left -= BLOCK_BYTES)
		crc = block_crc(crc, data);
	for (; left >= sizeof(uint64_t); data += sizeof(uint64_t), left -= sizeof(uint64_t))
		crc = (uint32_t)STEP_WORD(crc, load_word(data));
	for (; left; data++, left--)
		crc = STEP_BYTE(crc, *data);
	return ~crc;
}

uint32_t crc32c(uint32_t previous, struct bytes bytes)
{
	return has_instruction() ? crc32c_instruction(previous, bytes)
				 : crc32c_portable(previous, bytes);
}
#else
uint32_t crc32c(uint32_t previous, struct bytes bytes)
{
	return crc32c_portable(previous, bytes);
}
#endif
