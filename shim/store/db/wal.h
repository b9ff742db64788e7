/* SPDX-License-Identifier: Apache-2.0 */
/* wal.h - SQLite's write-ahead log as an earlier process left it, looked at before SQLite does.
 *
 * SQLite silently drops everything after the first bad frame.  wal_scan.h describes how damage is
 * distinguished from a commit that a power cut interrupted.
 * Threads: before there are any others. */
#ifndef SHIM_STORE_DB_WAL_H
#define SHIM_STORE_DB_WAL_H

#include "shim/store/store.h"

/* While a repair removes the WAL, the database is a symbolic link to this empty directory, which no
 * release of kedge or SQLite can open (shim/repair/install.h). */
#define WAL_REPAIR_NOTICE "interrupted-repair-needs-kedge-0.6"

enum wal_sight {
	WAL_SOUND, /* or there is none */
	WAL_CUT,   /* it ends within a frame: a process was killed while it wrote, or a copy was */
	WAL_DAMAGED, /* commits follow a damaged frame */
};

/* Of any program's database, whatever its size of pages. */
enum wal_sight wal_look(const char *wal_path);

/* For a database of kedge that this process does not have open.  Returns DAMAGED if SQLite would
 * drop a commit, if the last commit expects more pages than the database and the WAL hold, or if
 * the database is a link to WAL_REPAIR_NOTICE.  It includes wal_check_owner(). */
enum err wal_check(const char *db_path, char problem[STORE_PROBLEM_BYTES]);
/* For a database that this process does not have open.  Returns STORAGE if another process uses
 * a database that is no longer at this path.  If the path were opened, a command would read the
 * wrong data, and SQLite could write the WAL's pages into the wrong file and delete the WAL. */
enum err wal_check_owner(const char *db_path, char problem[STORE_PROBLEM_BYTES]);
bool wal_has_repair_notice(const char *db_path);
/* Whether another process has the database open, which this one must not.  If none has, opening it
 * runs SQLite's recovery, which destroys the evidence that wal_check() needs. */
bool wal_is_in_use(const char *db_path);
/* Whether the disk has no space for a new file next to the database, such as the WAL or its index.
 * SQLite reports that as SQLITE_CANTOPEN, and loses the errno.  Any thread may call this. */
bool wal_has_no_space(const char *db_path);

/* Writes the WAL, if there is one, over itself and syncs it.  After a sync that failed Linux takes
 * the pages for clean: they can be read, the next sync succeeds, and they are not on the disk.  A
 * server that is started after that must not build on them.  The index may be outdated for the same
 * reason, so this also makes SQLite rebuild it.  Call wal_check() first.  After NO_SPACE, the WAL
 * may be read, but not extended. */
enum err wal_rewrite(const char *db_path, char problem[STORE_PROBLEM_BYTES]);

#endif
