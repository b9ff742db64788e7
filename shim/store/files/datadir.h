/* SPDX-License-Identifier: Apache-2.0 */
/* datadir.h - the data directory: made when missing, and owned by one server at a time.
 *
 * Errors: in words, in `problem`. */
#ifndef SHIM_STORE_FILES_DATADIR_H
#define SHIM_STORE_FILES_DATADIR_H

#include "shim/store/store.h"

#define PEER_URLS_NAME "kedge.peer-urls" /* see peer_urls.h; it is no data */
#define DATADIR_IN_USE "in use by another server" /* part of a message of datadir_lock() */

/* Makes the directory (mode 0700) with its parents and takes its lock file, which the kernel lets
 * go when the process ends, however it ends. */
enum err datadir_lock(const char *data_dir, int *ret_lock_fd, char problem[STORE_PROBLEM_BYTES]);
void datadir_unlock(int lock_fd); /* accepts -1 */

/* If the database is missing, removes those of its -wal and -shm files that have another name.
 * datadir_lock() calls it to complete an interrupted set_aside_rename(). */
enum err datadir_remove_stray_links(const char *db_path, char problem[STORE_PROBLEM_BYTES]);

/* Makes durable that the folder is there, and what names are in it: syncs it and all above it. */
enum err datadir_sync(const char *data_dir, char problem[STORE_PROBLEM_BYTES]);

/* Fails if the database exists, but its permissions do not allow this process to write it. */
enum err datadir_check_writable(const char *db_path, char problem[STORE_PROBLEM_BYTES]);
/* data_dir/name in malloc'ed memory; NULL when memory is out. */
char *datadir_path(const char *data_dir, const char *name);

/* When a backup of the folder was last made, by whichever process: a file's time.  Marking
 * is a help for people, so its failure is none of the backup's.  Unix time; 0: never. */
void datadir_mark_backup(const char *data_dir);
int64_t datadir_backup_s(const char *data_dir);
/* The text of that file lists where snapshots were saved (shim/snapshot/local_snapshots.h). */
#define BACKUP_PLACES_BYTES 8192
void datadir_mark_backup_at(const char *data_dir, const char *places);
void datadir_backup_places(const char *data_dir, char ret_places[BACKUP_PLACES_BYTES]);

#endif
