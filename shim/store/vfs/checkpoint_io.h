/* SPDX-License-Identifier: Apache-2.0 */
/* checkpoint_io.h - lets a WAL checkpoint copy consecutive pages with one read and one write.
 *
 * SQLite copies one 2 KiB page at a time from the WAL to the database, and the system calls cost
 * more than the bytes.  A run is a series of frames of one transaction that have consecutive page
 * numbers.  The whole run is written when SQLite writes its first page, and SQLite's writes of the
 * other pages are skipped.  Writing at the end would be simpler, but a checkpoint ends with no call
 * whose failure SQLite checks.
 *
 * Writing early is safe.  A checkpoint copies whole transactions, so every reader has the run's
 * frames in its snapshot and does not read these pages from the database.  If a later frame has one
 * of the pages, SQLite overwrites it in this checkpoint or the next.
 *
 * Ownership: the buffer is allocated at the first read.  Call checkpoint_io_end() when the
 * checkpoint lock is released.
 * Threads: the connection's.
 * Errors: a failed read is left to the caller to repeat; a write returns SQLite's codes. */
#ifndef SHIM_STORE_VFS_CHECKPOINT_IO_H
#define SHIM_STORE_VFS_CHECKPOINT_IO_H

#include <sqlite3.h>
#include <stdbool.h>
#include <stdint.h>

#define CHECKPOINT_IO_PAGES_MAX 32 /* 64 KiB */

struct checkpoint_io {
	uint8_t *pages;
	int64_t frame; /* the run's first frame, counted from 0 */
	int64_t page;  /* the run's first page, counted from 1 */
	int count;
	int asked; /* how many of the pages SQLite has read */
	int reach; /* how many frames were read from the WAL */
	bool is_written;
};

/* Serves SQLite's read of a page in the WAL.  If it returns false, the caller reads the file. */
bool checkpoint_io_read(struct checkpoint_io *run, sqlite3_file *wal, void *to, int size,
			int64_t offset);

/* Returns whether the run contains this page with these contents. */
bool checkpoint_io_has(const struct checkpoint_io *run, const void *page, int64_t number);
/* Writes the run with its checksums, if it is not written yet.  ret_pages: the number of pages that
 * this call wrote. */
int checkpoint_io_write(struct checkpoint_io *run, sqlite3_file *database, int *ret_pages);

void checkpoint_io_end(struct checkpoint_io *run);

#endif
