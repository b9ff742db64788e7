/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/vfs/checkpoint_io.h"

#include "shim/store/vfs/page_sum.h"
#include "shim/store/vfs/wal_format.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define FRAME_BYTES (FRAME_HEADER_BYTES + DB_PAGE_BYTES)

static uint8_t *page_at(const struct checkpoint_io *run, int64_t index)
{
	return run->pages + index * DB_PAGE_BYTES;
}

/* Packs the pages of the run to the start of the buffer, which holds the frames that were read. */
static void keep_pages(struct checkpoint_io *run)
{
	bool commits = false;

	run->page = frame_page(run->pages);
	for (; run->count < run->reach && !commits; run->count++) {
		const uint8_t *frame = run->pages + (size_t)run->count * FRAME_BYTES;

		if (frame_page(frame) != run->page + run->count)
			return;
		commits = frame_pages_after(frame);
		memmove(page_at(run, run->count), frame + FRAME_HEADER_BYTES, DB_PAGE_BYTES);
	}
}

/* Returns how many frames to read: twice as many as SQLite used of the last run, but at least half
 * as many as last time. */
static int next_reach(const struct checkpoint_io *run)
{
	int reach = MAX(2 * run->asked, run->reach / 2);

	return MAX(1, MIN(reach, CHECKPOINT_IO_PAGES_MAX));
}

static bool begin_run(struct checkpoint_io *run, sqlite3_file *wal, int64_t frame)
{
	if (!run->pages)
		run->pages = malloc((size_t)CHECKPOINT_IO_PAGES_MAX * FRAME_BYTES);
	*run = (struct checkpoint_io){
		.pages = run->pages, .frame = frame, .reach = next_reach(run)};
	if (!run->pages ||
	    wal->pMethods->xRead(wal, run->pages, run->reach * FRAME_BYTES,
				 WAL_HEADER_BYTES + frame * FRAME_BYTES) != SQLITE_OK)
		return false;
	keep_pages(run);
	return true;
}

bool checkpoint_io_read(struct checkpoint_io *run, sqlite3_file *wal, void *to, int size,
			int64_t offset)
{
	int64_t behind_first = offset - WAL_HEADER_BYTES - FRAME_HEADER_BYTES;
	int64_t frame = behind_first / FRAME_BYTES;

	if (size != DB_PAGE_BYTES || behind_first % FRAME_BYTES)
		return false;
	if ((frame < run->frame || frame >= run->frame + run->count) && !begin_run(run, wal, frame))
		return false;
	assert(frame >= run->frame && frame < run->frame + run->count);
	run->asked++;
	memcpy(to, page_at(run, frame - run->frame), DB_PAGE_BYTES);
	return true;
}

bool checkpoint_io_has(const struct checkpoint_io *run, const void *page, int64_t number)
{
	return number >= run->page && number < run->page + run->count &&
	       !memcmp(page, page_at(run, number - run->page), PAGE_SUMMED_BYTES);
}

int checkpoint_io_write(struct checkpoint_io *run, sqlite3_file *database, int *ret_pages)
{
	int code;

	assert(run->count > 0 && run->count <= CHECKPOINT_IO_PAGES_MAX);
	*ret_pages = run->is_written ? 0 : run->count;
	if (run->is_written)
		return SQLITE_OK;
	for (int i = 0; i < run->count; i++)
		page_sum_set(page_at(run, i), run->page + i);
	code = database->pMethods->xWrite(database, run->pages, run->count * DB_PAGE_BYTES,
					  (run->page - 1) * DB_PAGE_BYTES);
	run->is_written = code == SQLITE_OK;
	return code;
}

void checkpoint_io_end(struct checkpoint_io *run)
{
	free(run->pages);
	*run = (struct checkpoint_io){0};
}
