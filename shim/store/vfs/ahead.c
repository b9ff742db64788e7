/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/vfs/ahead.h"

#include "shim/base/limits.h"

#include <stdlib.h>
#include <string.h>

/* How far from the expected page one still belongs to the run: SQLite has some in its cache. */
#define STRAY_PAGES_MAX 4

static bool is_held(const struct ahead *ahead, int64_t page)
{
	return page >= ahead->first && page < ahead->first + ahead->count;
}

/* The run that the page belongs to goes on, or begins behind a page that was read alone.  Returns
 * where its next window begins; negative: no run. */
static int64_t follow_run(struct ahead *ahead, int64_t page)
{
	if (page >= ahead->next - STRAY_PAGES_MAX && page <= ahead->next + STRAY_PAGES_MAX)
		return page < ahead->next ? page : ahead->next;
	if (page != ahead->aside)
		return -1;
	ahead->reach = 0;
	ahead->next = page;
	return page;
}

/* Not beyond the end of the file: SQLite's layer does not tell how much a short read brought. */
static int window_pages(struct ahead *ahead, sqlite3_file *file, int64_t first)
{
	int pages = ahead->reach ? 2 * ahead->reach : 2;
	sqlite3_int64 bytes = 0;

	pages = pages < AHEAD_PAGES_MAX ? pages : AHEAD_PAGES_MAX;
	if (first + pages > ahead->file_pages) {
		if (file->pMethods->xFileSize(file, &bytes) != SQLITE_OK)
			return 0;
		ahead->file_pages = bytes / DB_PAGE_BYTES;
	}
	return first + pages > ahead->file_pages ? (int)(ahead->file_pages - first) : pages;
}

static bool fill(struct ahead *ahead, sqlite3_file *file, int64_t first, int pages)
{
	if (!ahead->window)
		ahead->window = malloc((size_t)AHEAD_PAGES_MAX * DB_PAGE_BYTES);
	ahead->count = 0;
	if (!ahead->window || file->pMethods->xRead(file, ahead->window, pages * DB_PAGE_BYTES,
						    first * DB_PAGE_BYTES) != SQLITE_OK)
		return false;
	ahead->first = first;
	ahead->count = ahead->reach = pages;
	return true;
}

static bool read_window(struct ahead *ahead, sqlite3_file *file, int64_t page)
{
	int64_t first = follow_run(ahead, page);
	int pages = first < 0 ? 0 : window_pages(ahead, file, first);

	return pages > 1 && page < first + pages && fill(ahead, file, first, pages);
}

bool ahead_read(struct ahead *ahead, sqlite3_file *file, int64_t page, void *to)
{
	if (!is_held(ahead, page) && !read_window(ahead, file, page)) {
		ahead->aside = page + 1;
		return false;
	}
	if (page >= ahead->next)
		ahead->next = page + 1;
	memcpy(to, ahead->window + (page - ahead->first) * DB_PAGE_BYTES, DB_PAGE_BYTES);
	return true;
}

void ahead_forget(struct ahead *ahead)
{
	ahead->count = 0; /* where it was stays: the next transaction may go on there */
}

void ahead_fini(struct ahead *ahead)
{
	free(ahead->window);
	*ahead = (struct ahead){0};
}
