/* SPDX-License-Identifier: Apache-2.0 */
/* pages.h - a checksum in every page of the database file (page_sum.h): an SQLite VFS that stands
 * before the system's own, adds it to each page that is written and compares it at each read.
 *
 * So a bit that flips anywhere, a page in a wrong place and a page of zeros are noticed: the read
 * fails with SQLITE_IOERR_DATA, which conn_error() makes DAMAGED, and the log names the page.
 * SQLite's WAL has checksums of its own (see wal.h), and is written by wal_gather.h; pages get
 * theirs when they leave it.  What other programs write has none; adopt.h finds that at a start.
 *
 * Files of other programs are passed through, so that they can be told apart.
 * Threads: a file belongs to its connection.  Registered once, by conn_configure_library(). */
#ifndef SHIM_STORE_VFS_PAGES_H
#define SHIM_STORE_VFS_PAGES_H

#include "shim/store/vfs/page_sum.h"

#include <sqlite3.h>
#include <stddef.h>

#define PAGES_VFS "kedge" /* for sqlite3_open_v2() */

/* A file with this suffix is empty when it is opened, and is written in one transaction. */
#define PAGES_BULK_SUFFIX ".defrag.part"

void pages_register(void);

struct pages_vfs {
	sqlite3_vfs base;
	sqlite3_vfs *below;
	bool is_scratch;
};

/* Registers the same VFS on top of one whose files are not on a disk.  It logs no checksum failures
 * and seals no files (seal.h).  The caller unregisters `base`. */
void pages_register_scratch(struct pages_vfs *vfs, const char *name, sqlite3_vfs *below);

/* Room for checksums in a file that is to be made; ahead of the first statement. */
int pages_reserve(sqlite3 *db);

/* For the search for damage: pages that fail are noted here, once each and in no order, and handed
 * out as they are. */
#define PAGES_NOTED_MAX 1024

struct pages_noted {
	uint32_t pages[PAGES_NOTED_MAX];
	bool foreign[PAGES_NOTED_MAX]; /* PAGE_FOREIGN */
	size_t count;		       /* of all, also of those that found no room */
};

/* From now on, for this connection. */
int pages_note(sqlite3 *db, struct pages_noted *noted);

/* Looks at each page of the file as it is, whatever is in the WAL.  Where it renews them, pages
 * that another program wrote get their checksum, and nothing else of them changes: so that may end
 * anywhere.  Then nobody else may write: the caller is in a transaction and holds the folding.
 * NOTFOUND: it has no such pages at all. */
struct pages_survey {
	bool renews;
	int64_t foreign;
	int64_t flipped;
};
int pages_survey(sqlite3 *db, struct pages_survey *survey);

/* From now on nobody else folds the WAL (wal_lock.h); for a file that was read from. */
int pages_hold_folding(sqlite3 *db);

/* From now on this connection syncs the file after each so many pages that it wrote, not only when
 * SQLite asks for it. */
int pages_sync_portions(sqlite3 *db, int pages);

/* Gives back the memory that reading many pages in a row took. */
void pages_rest(sqlite3 *db);

/* Of the database after the newest commit of this connection; 0: there was none.  SQLite would
 * parse a statement for each time that it is asked. */
int64_t pages_committed(sqlite3 *db);

/* Locks the database exclusively until pages_admit_others(), or until the connection is closed.
 * Returns false if any other connection, of any process, has read from it and is still open. */
bool pages_exclude_others(sqlite3 *db);
void pages_admit_others(sqlite3 *db);
/* Whether another connection is in a read transaction.  This one must be in none. */
bool pages_has_readers(sqlite3 *db);
/* SQLite does not sync the WAL after it has truncated it. */
int pages_sync_wal(sqlite3 *db);

/* After a failed COMMIT: whether recovery could still find the transaction (wal_undo.h). */
bool pages_commit_may_persist(sqlite3 *db);

#endif
