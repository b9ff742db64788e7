/* SPDX-License-Identifier: Apache-2.0 */
/* pages_read.c - serves SQLite's reads of the database file from pages with verified checksums. */
#include "shim/store/vfs/pages_file.h"

#include "shim/base/err.h"
#include "shim/base/pulse.h"
#include "shim/store/vfs/seal.h"

#include <string.h>
#include <sys/param.h>

#define HEADER_BYTES 100 /* https://www.sqlite.org/fileformat2.html, section 1.3 */

/* --- corrupt pages ---------------------------------------------------------------------------- */

static void note(struct pages_noted *noted, int64_t number, const uint8_t *page)
{
	for (size_t i = 0; i < noted->count && i < PAGES_NOTED_MAX; i++)
		if (noted->pages[i] == number)
			return;
	if (noted->count < PAGES_NOTED_MAX) {
		noted->pages[noted->count] = (uint32_t)number;
		noted->foreign[noted->count] = !page || page_state(page, number) == PAGE_FOREIGN;
	}
	noted->count++;
}

static bool is_empty(sqlite3_file *real)
{
	sqlite3_int64 bytes = 1;

	return real->pMethods->xFileSize(real, &bytes) == SQLITE_OK && !bytes;
}

/* page: NULL if the file ends before the page does. */
static int damaged(struct pages_file *file, int64_t number, const uint8_t *page)
{
	if (file->noted) {
		note(file->noted, number, page);
		return SQLITE_OK;
	}
	if (file->is_scratch)
		return SQLITE_IOERR_DATA;
	seal_no_more(file->path);
	fault(ERR_DAMAGED,
	      "page %lld of %s has a checksum mismatch. Stop the server, and run `kedge check` to "
	      "see which data is affected",
	      (long long)number, file->path);
	return SQLITE_IOERR_DATA;
}

/* --- reading ---------------------------------------------------------------------------------- */

/* Reads one whole page and verifies its checksum.  `number` counts from 1. */
static int read_page(struct pages_file *own, int64_t number, uint8_t *page)
{
	int code = SQLITE_OK;

	if (!ahead_read(&own->ahead, own->real, number - 1, page))
		code = own->real->pMethods->xRead(own->real, page, DB_PAGE_BYTES,
						  (number - 1) * DB_PAGE_BYTES);
	/* SQLite treats the missing part of a page as zeros.  That is right only for an empty
	 * file. */
	if (code == SQLITE_IOERR_SHORT_READ)
		return is_empty(own->real) ? code : damaged(own, number, NULL);
	if (code != SQLITE_OK || page_sum_fits(page, number))
		return code;
	return damaged(own, number, page);
}

/* Serves a read of any size and offset from verified pages.  SQLite 3.45 and later read parts of
 * overflow pages, and a corrupt header can name another page size. */
static int read_range(struct pages_file *own, uint8_t *to, int size, sqlite3_int64 offset)
{
	uint8_t page[DB_PAGE_BYTES];

	while (size > 0) {
		int skipped = (int)(offset % DB_PAGE_BYTES);
		int bytes = MIN(size, DB_PAGE_BYTES - skipped);
		int code = read_page(own, offset / DB_PAGE_BYTES + 1, page);

		if (code != SQLITE_OK) {
			memset(to, 0, (size_t)size); /* SQLite requires this after a short read */
			return code;
		}
		memcpy(to, page + skipped, (size_t)bytes);
		to += bytes;
		offset += bytes;
		size -= bytes;
	}
	return SQLITE_OK;
}

int pages_read(sqlite3_file *file, void *to, int size, sqlite3_int64 offset)
{
	struct pages_file *own = file_of(file);
	int code = append_buffer_flush(own->appended, own->real);

	if (code != SQLITE_OK)
		return code;
	pulse_note_access(0);
	/* SQLite reads the file header before it takes a lock or recovers the WAL.  At that time
	 * the first page may be half written without being corrupt.  The bytes are only a hint:
	 * SQLite reads the whole page before it relies on them, and that read is verified. */
	if (!own->ours || offset + size <= HEADER_BYTES)
		return own->real->pMethods->xRead(own->real, to, size, offset);
	if (!is_page(size, offset))
		return read_range(own, to, size, offset);
	code = read_page(own, offset / DB_PAGE_BYTES + 1, to);
	/* Clear the checksum, so that a page that SQLite modifies and writes to the WAL does not
	 * carry a stale one.  Another program may checkpoint that page into the database. */
	memset((uint8_t *)to + PAGE_SUMMED_BYTES, 0, PAGE_SUM_BYTES);
	return code;
}
