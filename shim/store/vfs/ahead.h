/* SPDX-License-Identifier: Apache-2.0 */
/* ahead.h - reads the database file in windows of many pages where its pages are asked for one
 * after the other, as the value of a large object is, a list, or the log at a start.
 *
 * SQLite asks for one page of 2 KiB at a time, and such a call costs more than the bytes it brings:
 * lists of 5 KB objects are 1.7 times as fast with windows.
 * Each window of a run has twice the pages of the one before.  A single page elsewhere does not end
 * the run: the leaf of the tree with the next value lies behind the rest of the one before.  When
 * the page after that one is asked for, a new run begins there.
 *
 * What a window holds is true until the connection's transaction ends: a checkpoint writes only
 * pages that this transaction reads from the WAL (https://www.sqlite.org/wal.html#concurrency).  So
 * whoever owns it calls ahead_forget() at each change of a lock and at each write.
 *
 * Ownership: the window is made at the first run of pages.  Threads: the connection's.
 * Errors: none; what cannot be read in a window is left to the caller.
 * Limits: AHEAD_PAGES_MAX pages of memory for each connection. */
#ifndef SHIM_STORE_VFS_AHEAD_H
#define SHIM_STORE_VFS_AHEAD_H

#include <sqlite3.h>
#include <stdbool.h>
#include <stdint.h>

#define AHEAD_PAGES_MAX 32 /* 64 KiB */

struct ahead {
	uint8_t *window;
	int64_t first;	    /* of these pages; the file's are counted from 0 */
	int count;	    /* pages in the window; 0: forgotten */
	int reach;	    /* pages of the run's last window; 0: it begins */
	int64_t next;	    /* expected next: behind all of this run */
	int64_t aside;	    /* behind the last page that was read alone */
	int64_t file_pages; /* as last seen */
};

/* Copies a page (DB_PAGE_BYTES) to `to`; false when it is to be read alone. */
bool ahead_read(struct ahead *ahead, sqlite3_file *file, int64_t page, void *to);

void ahead_forget(struct ahead *ahead);

void ahead_fini(struct ahead *ahead);

#endif
