/* SPDX-License-Identifier: Apache-2.0 */
/* wal.h - SQLite's write-ahead log as an earlier process left it, looked at before SQLite does.
 *
 * SQLite reads a WAL up to the first frame that fails its checksum or is of page 0: after a power
 * cut that is the end of what was synced.  Where a commit and its successor follow such a frame it
 * is not: every commit was synced before the next one began, so something acknowledged is damaged.
 * Threads: before there are any others. */
#ifndef SHIM_STORE_DB_WAL_H
#define SHIM_STORE_DB_WAL_H

#include "shim/store/store.h"

enum wal_sight {
	WAL_SOUND, /* or there is none */
	WAL_CUT,   /* it ends within a frame: a process was killed while it wrote, or a copy was */
	WAL_DAMAGED, /* commits follow a damaged frame */
};

/* Of any program's database, whatever its size of pages. */
enum wal_sight wal_look(const char *wal_path);

/* For a database of kedge: DAMAGED, in words, when commits follow a damaged frame, or when the last
 * one speaks of more pages than the database and the WAL can have. */
enum err wal_check(const char *db_path, char problem[STORE_PROBLEM_BYTES]);

/* Writes the WAL, if there is one, over itself and syncs it.  After a sync that failed Linux takes
 * the pages for clean: they can be read, the next sync succeeds, and they are not on the disk.  A
 * server that is started after that must not build on them. */
enum err wal_rewrite(const char *db_path, char problem[STORE_PROBLEM_BYTES]);

#endif
