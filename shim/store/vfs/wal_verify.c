/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/vfs/wal_verify.h"

#include "shim/base/limits.h"
#include "shim/base/pulse.h"
#include "shim/store/db/wal_sum.h"
#include "shim/store/vfs/wal_format.h"

#include <string.h>
#include <sys/param.h>

#define FRAME_BYTES (FRAME_HEADER_BYTES + DB_PAGE_BYTES)
#define FRAMES_PER_READ 16

/* Words of the WAL index: https://www.sqlite.org/walformat.html, section 2. */
#define INDEX_SALTS 8
#define INDEX_CHECKPOINTED 24
#define INDEX_CHECKPOINT_END 32
#define INDEX_PAGES 34
#define REGION_PAGE_WORDS 4096
#define REGION_BYTES 32768

/* Frames count from 0.  Returns 0 if the index cannot be read. */
static uint32_t indexed_page(sqlite3_file *database, uint32_t frame)
{
	uint32_t word = frame + INDEX_PAGES;
	volatile void *region = NULL;
	int code = database->pMethods->xShmMap(database, (int)(word / REGION_PAGE_WORDS),
					       REGION_BYTES, 0, &region);

	if (code != SQLITE_OK || !region)
		return 0;
	return ((const volatile uint32_t *)region)[word % REGION_PAGE_WORDS];
}

static bool is_replaced(sqlite3_file *database, uint32_t frame, uint32_t end)
{
	uint32_t page = indexed_page(database, frame);

	while (page && ++frame < end)
		if (indexed_page(database, frame) == page)
			return true;
	return false;
}

static int64_t frame_offset(uint32_t frame)
{
	return WAL_HEADER_BYTES + (int64_t)frame * FRAME_BYTES;
}

int wal_verify(sqlite3_file *database, sqlite3_file *wal, const volatile uint32_t *index)
{
	uint32_t first = index[INDEX_CHECKPOINTED], end = index[INDEX_CHECKPOINT_END];
	const uint32_t salts[] = {index[INDEX_SALTS], index[INDEX_SALTS + 1]};
	const union index_format format = {.word = index[INDEX_FORMAT]};
	const struct wal_layout layout = {DB_PAGE_BYTES, format.is_big_endian};
	uint8_t frames[FRAMES_PER_READ * FRAME_BYTES], before[sizeof(struct wal_sum)];
	int code;

	if (format.page_bytes != DB_PAGE_BYTES) /* another program has changed it (adopt.h) */
		return SQLITE_OK;
	code = wal->pMethods->xRead(wal, before, sizeof(before),
				    first ? frame_offset(first - 1) + FRAME_SUM_OFFSET
					  : WAL_SUM_OFFSET);
	for (uint32_t i = first; i < end && code == SQLITE_OK; i++) {
		const uint8_t *frame =
			frames + (size_t)((i - first) % FRAMES_PER_READ) * FRAME_BYTES;
		bool is_intact;

		if (frame == frames) {
			pulse_note_access(0);
			code = wal->pMethods->xRead(
				wal, frames, (int)MIN(end - i, FRAMES_PER_READ) * FRAME_BYTES,
				frame_offset(i));
		}
		if (code != SQLITE_OK)
			break;
		is_intact = !memcmp(frame + FRAME_SALT_OFFSET, salts, sizeof(salts)) &&
			    wal_sum_equal(wal_sum_of_frame(layout, wal_sum_load(before), frame),
					  wal_sum_load(frame + FRAME_SUM_OFFSET));
		if (!is_intact && !is_replaced(database, i, end))
			return SQLITE_CORRUPT;
		memcpy(before, frame + FRAME_SUM_OFFSET, sizeof(before));
	}
	return code == SQLITE_IOERR_SHORT_READ ? SQLITE_CORRUPT : code;
}
