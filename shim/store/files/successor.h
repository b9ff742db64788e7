/* SPDX-License-Identifier: Apache-2.0 */
/* successor.h - the new file that a defragmentation writes, to rename it over the database.
 *
 * It is written next to the database file, or next to the target of a symbolic link, and gets that
 * file's owner, mode, extended attributes and identity (file_identity.h).
 *
 * Ownership: successor_open() .. successor_close(), also after an error.
 * Threads: the writer's.  Errors: NO_SPACE, READ_ONLY or a fault. */
#ifndef SHIM_STORE_FILES_SUCCESSOR_H
#define SHIM_STORE_FILES_SUCCESSOR_H

#include "shim/store/db/conn.h"
#include "shim/store/files/place.h"
#include "shim/store/vfs/pages.h"

#include <limits.h>

#define SUCCESSOR_SUFFIX PAGES_BULK_SUFFIX

struct successor {
	const char *db_path;
	char target[PATH_MAX]; /* db_path without symbolic links */
	char path[PATH_MAX + sizeof(SUCCESSOR_SUFFIX)];
	int fd;
	int replaced_fd; /* O_PATH, so that closing it does not release SQLite's locks */
};

/* Creates the empty file.  Returns false if no new file can stand in for the database: it is a
 * mount point, has a second name, or has attributes that this process cannot give to a file. */
bool successor_open(struct successor *successor, const char *db_path);
/* Copies the content of the connection's database, and makes the file durable. */
enum err successor_write(struct successor *successor, struct conn *conn);
/* Renames the file over the database.  No connection can use it until successor_unlock(). */
enum err successor_install(struct successor *successor, struct place *place);
void successor_unlock(struct successor *successor);
/* Makes the rename durable, and then empties the old file.  Until then, nothing may be written to
 * the WAL, because a power failure could leave those frames with the old file. */
enum err successor_finish(const struct successor *successor);
/* Removes the file unless it is installed. */
void successor_close(struct successor *successor);

/* Call it at a start, before the first write.  It removes a file that a crash has left, and syncs
 * a rename that the crashed process may not have synced. */
enum err successor_recover(const char *db_path);

#endif
