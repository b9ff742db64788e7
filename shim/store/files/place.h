/* SPDX-License-Identifier: Apache-2.0 */
/* place.h - whether the database's name still leads to the file that the server has open.
 *
 * A disk that is mounted over the folder, or a file that is moved into its place, is what the next
 * connection would read: another store, whose rows have the same numbers.  A snapshot was made of
 * such a one, and nobody was told.
 *
 * Threads: place_watch() and place_replace() from the writer's, the others from any. */
#ifndef SHIM_STORE_FILES_PLACE_H
#define SHIM_STORE_FILES_PLACE_H

#include "shim/base/err.h"

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct place {
	dev_t device; /* a lock in place.c guards this field and the next */
	ino_t inode;
	int64_t next_ns; /* the writer's: when it looks again */
	bool is_lost;	 /* and has said so */
};

/* Of a database that was just opened. */
void place_note(struct place *place, const char *db_path);
bool place_holds(const struct place *place, const char *db_path);
/* Returns STORAGE if the path leads to another file, or to none.  The server must not open the path
 * then, because SQLite would reset the index of the WAL, which the writer has mapped. */
enum err place_check(const struct place *place, const char *db_path);
/* Renames another file over the database, which then has its place.  Returns false, with the cause
 * in errno, if that fails or if the path no longer leads to the database. */
bool place_replace(struct place *place, const char *db_path, const char *successor_path);
/* Whether this is a descriptor of the database, and not of a file that it has replaced. */
bool place_is_file(const struct place *place, int fd);
/* Looks every ten seconds, and says it once. */
void place_watch(struct place *place, const char *db_path, int64_t now_ns);

#endif
