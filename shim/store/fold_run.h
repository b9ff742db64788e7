/* SPDX-License-Identifier: Apache-2.0 */
/* fold_run.h - a fold moves pages that follow each other in one read and one write.
 *
 * SQLite reads a page of 2 KiB from the WAL, writes it to the database, and takes the next: the
 * calls cost more than the bytes.  A run is frames of one transaction with pages in a row.  All of
 * it is written when SQLite writes its first page, and the others are then found done.  Writing
 * late would be simpler, but a fold ends with no call whose failure SQLite heeds.
 *
 * Writing early harms nobody: a fold takes whole transactions, so each reader has the run's frames
 * and does not look for these pages in the database.  Where a later frame has one of them, SQLite
 * writes that over it, in this fold or the next.
 *
 * Ownership: memory is taken at the first read, and kept until fold_run_end(), which is due when
 * the lock for folding is given back.  Threads: the connection's.
 * Errors: what cannot be read in a run is left to the caller; SQLite's codes from a write. */
#ifndef SHIM_STORE_FOLD_RUN_H
#define SHIM_STORE_FOLD_RUN_H

#include <sqlite3.h>
#include <stdbool.h>
#include <stdint.h>

#define FOLD_RUN_PAGES_MAX 32 /* 64 KiB */

struct fold_run {
	uint8_t *pages;
	int64_t frame; /* of the first; counted from 0 */
	int64_t page;  /* ... from 1 */
	int count;
	int asked; /* of them, by SQLite */
	int reach; /* frames that were read for it */
	bool is_written;
};

/* Copies what SQLite wants from the WAL; false when it is to be read alone. */
bool fold_run_read(struct fold_run *run, sqlite3_file *wal, void *to, int size, int64_t offset);

/* Whether fold_run_write() takes care of this page. */
bool fold_run_has(const struct fold_run *run, const void *page, int64_t number);
/* Writes the run with its checksums, unless that is done; ret_pages: how many now. */
int fold_run_write(struct fold_run *run, sqlite3_file *database, int *ret_pages);

void fold_run_end(struct fold_run *run);

#endif
