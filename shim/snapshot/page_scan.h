/* SPDX-License-Identifier: Apache-2.0 */
/* page_scan.h - reads the pages of a database file from the disk itself, and compares their
 * checksums.  The kernel's cache is bypassed where the file system allows that, and stays as it is.
 *
 * Ownership: page_scan_open(), then page_scan_close().  Closing any descriptor of a file drops the
 * process's POSIX locks on it, so close the scan only after all SQLite connections.
 * Threads: one at a time; a server may write to the file meanwhile. */
#ifndef SHIM_SNAPSHOT_PAGE_SCAN_H
#define SHIM_SNAPSHOT_PAGE_SCAN_H

#include "shim/base/err.h"
#include "shim/base/limits.h"

#include <stdint.h>

#define PAGE_SCAN_STEP_BYTES (2 * MIB)

struct page_scan {
	int cached_fd;
	int direct_fd;	/* -1: the file system has no direct I/O */
	int64_t offset; /* of the next step */
};

struct page_scan_result {
	bool is_at_end; /* the pass is complete, and the next step begins another one */
	/* A page that is wrong on the disk although it is right in the cache; 0: there is none. */
	int64_t decayed_page;
	/* A page that is wrong in both.  It is harmless if the database does not use it, or if the
	 * WAL has a newer version.  0: there is none. */
	int64_t suspect_page;
};

enum err page_scan_open(const char *db_path, struct page_scan *ret_scan);
struct page_scan_result page_scan_step(struct page_scan *scan);
void page_scan_close(struct page_scan *scan);

#endif
