/* SPDX-License-Identifier: Apache-2.0 */
/* wal_index.h - the header of the WAL index (the -shm file) that an earlier process left.
 *
 * SQLite updates the header after it has synced a commit, and never syncs the index.  So the header
 * names the last commit after a kill, and that commit or an earlier one after a power cut.
 *
 * Threads: any.  The process must not have the database open in SQLite, which would lose its locks.
 * Errors: none.  An index that is missing or damaged has no frames. */
#ifndef SHIM_STORE_DB_WAL_INDEX_H
#define SHIM_STORE_DB_WAL_INDEX_H

#include "shim/store/db/wal_sum.h"
#include "shim/store/vfs/wal_format.h"

struct wal_index {
	uint32_t frames;       /* up to the last commit */
	struct wal_sum sum;    /* of the last of these frames */
	uint32_t checkpointed; /* this many frames were copied to the database file */
	uint8_t salt[WAL_SALT_BYTES];
};

struct wal_index wal_index_read(const char *db_path);
/* Zeroes the header, so that the next connection recovers the index.  Returns 0 or an errno. */
int wal_index_invalidate(const char *db_path);

#endif
