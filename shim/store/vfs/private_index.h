/* SPDX-License-Identifier: Apache-2.0 */
/* private_index.h - keeps the WAL index in the server's memory if the disk has no space for it.
 *
 * Even a reader needs the index, which SQLite maps from the -shm file.  A full disk may lack the
 * blocks for that file at a start.  A copy-on-write file system also needs a new block whenever a
 * mapped page changes, and sends SIGBUS if it has none.  In both cases the index becomes private.
 *
 * Other processes cannot see a private index, so the database must not change any more: each later
 * commit fails as on a full disk, and no checkpoint begins, until the store is closed.
 *
 * Threads: any, between begin and end.  The module serves one database in each process.
 * Errors: SQLite's codes. */
#ifndef SHIM_STORE_VFS_PRIVATE_INDEX_H
#define SHIM_STORE_VFS_PRIVATE_INDEX_H

#include <sqlite3.h>
#include <stdbool.h>

/* Selects the database, before any thread opens it.  The caller keeps the text. */
void private_index_allow(const char *data_dir);
bool private_index_is_allowed(const char *data_dir);

/* The process must not have the database open during these two calls.  Without `is_private`, the
 * index is shared until a SIGBUS. */
void private_index_begin(const char *data_dir, const char *name, bool is_private);
void private_index_end(void);
bool private_index_is_on(void);

/* --- for the VFS ------------------------------------------------------------------------------ */

/* The VFS through which to open the WAL of this database. */
sqlite3_vfs *private_index_wal_vfs(const char *db_path, sqlite3_vfs *system);
/* False if the -shm file, which holds SQLite's locks, could not be created. */
bool private_index_has_locks(void);

/* Each connection calls attach before it maps the index.  If that returns true, the connection uses
 * private_index_map() instead of xShmMap, and calls detach before it unmaps the index. */
bool private_index_attach(const char *db_path);
void private_index_detach(void);
int private_index_map(sqlite3_file *file, int region, int size, int extend,
		      void volatile **ret_memory);
/* Keeps other processes from checkpointing, but lets them build a shared index of their own. */
int private_index_hold(void);

#endif
