/* SPDX-License-Identifier: Apache-2.0 */
/* place.h - whether the database's name still leads to the file that the server has open.
 *
 * A disk that is mounted over the folder, or a file that is moved into its place, is what the next
 * connection would read: another store, whose rows have the same numbers.  A snapshot was made of
 * such a one, and nobody was told.
 *
 * Threads: place_check() from any, place_watch() from the writer's. */
#ifndef SHIM_STORE_FILES_PLACE_H
#define SHIM_STORE_FILES_PLACE_H

#include "shim/base/err.h"

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct place {
	dev_t device;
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
/* Looks every ten seconds, and says it once. */
void place_watch(struct place *place, const char *db_path, int64_t now_ns);

#endif
