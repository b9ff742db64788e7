/* SPDX-License-Identifier: Apache-2.0 */
/* rival.h - which other process keeps the database busy: an sqlite3 shell that was left open, a
 * backup that hangs.
 *
 * The kernel lists all locks with their owners.  The locked file itself is not opened for that:
 * to close it would let go of every lock that this process has on it.
 * Threads: any.  Errors: where the kernel does not tell, or the process is not one that can be seen
 * from this container, there is none. */
#ifndef SHIM_STORE_DB_RIVAL_H
#define SHIM_STORE_DB_RIVAL_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

enum rival_does {
	RIVAL_WRITES, /* has SQLite's lock for writing */
	RIVAL_READS,  /* reads from the WAL, so that it cannot begin anew */
};

struct rival {
	pid_t pid;
	char name[32];
};

bool rival_find(const char *db_path, enum rival_does does, struct rival *ret_rival);
/* "process 4711 (sqlite3)", or "another process". */
void rival_words(const char *db_path, enum rival_does does, char *text, size_t text_bytes);

#endif
