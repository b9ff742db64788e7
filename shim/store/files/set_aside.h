/* SPDX-License-Identifier: Apache-2.0 */
/* set_aside.h - databases that are kept in the data directory instead of being overwritten.
 *
 * Each is a file or a directory named kedge.db.KIND-N, or kedge.db.KIND for the latest repair, and
 * has FILE_KEPT in data_files.h.  N counts up, so the order of the names does not depend on the
 * clock.  Each may be the only copy of a write, so only a repair deletes any
 * (shim/repair/install.h).
 *
 * Threads: any; all functions may block on the disk.  Errors: a message in problem[]. */
#ifndef SHIM_STORE_FILES_SET_ASIDE_H
#define SHIM_STORE_FILES_SET_ASIDE_H

#include "shim/base/problem.h"

#include <limits.h>
#include <stdint.h>

struct set_aside_usage {
	int count;
	int newest; /* the highest N; 0: there is none */
	int64_t bytes;
};

/* Counts those of one kind, such as "left", or of all kinds if `kind` is NULL. */
struct set_aside_usage set_aside_usage(const char *data_dir, const char *kind);
/* Whether a name in a data directory is that of such a database, or of its WAL. */
bool set_aside_is_name(const char *name);
/* The path for the next database of this kind.  Nothing is created. */
enum err set_aside_path(const char *data_dir, const char *kind, char ret_path[PATH_MAX],
			char problem[PROBLEM_BYTES]);
/* Renames a database with its WAL, within its directory or into a subdirectory.  After an error or
 * a crash, the database has its WAL under one of the two names. */
enum err set_aside_rename(const char *from, const char *to, char problem[PROBLEM_BYTES]);
/* Renames kedge.db and its WAL to `path` and path-wal.  The caller has locked the directory. */
enum err set_aside_database(const char *data_dir, const char *path, char problem[PROBLEM_BYTES]);

#endif
