/* SPDX-License-Identifier: Apache-2.0 */
/* wal_index_watch.h - notices that the kernel could not write the WAL index back to the disk.
 *
 * SQLite maps the index and never syncs it, so it sees no such error.  The kernel may then drop the
 * page, and read its older contents from the disk.  The next commit would overwrite acknowledged
 * commits in the WAL, and a checkpoint would omit them.  The next start builds a new index.
 *
 * Ownership: zeroed memory .. wal_index_watch_close().  Close all connections to the database
 * first, because closing any descriptor of the index releases the locks of the whole process.
 * Threads: one at a time. */
#ifndef SHIM_STORE_DB_WAL_INDEX_WATCH_H
#define SHIM_STORE_DB_WAL_INDEX_WATCH_H

#include "shim/base/err.h"

#include <stdbool.h>

struct wal_index_watch {
	bool is_open;
	bool has_failed;
	int fd;
};

enum err wal_index_watch_open(struct wal_index_watch *watch, const char *db_path);
/* Returns ERR_STORAGE if any write of the index has failed.  It does not wait for the disk. */
enum err wal_index_watch_check(struct wal_index_watch *watch);
void wal_index_watch_close(struct wal_index_watch *watch);

#endif
