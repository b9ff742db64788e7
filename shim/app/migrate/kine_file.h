/* SPDX-License-Identifier: Apache-2.0 */
/* kine_file.h - the SQLite file of a kine, opened to be read and for nothing else: its folder may
 * be read-only or another's, and nothing is left beside it.
 *
 * Where a process has the file open, which its locks tell, it is read beside that process as
 * SQLite's own readers do.  Else its WAL is read without the memory that SQLite shares between
 * processes, and kine_file_check() tells whether somebody wrote meanwhile.
 * Ownership: kine_file_open() .. kine_file_close(), which accepts zeroed memory.  Threads: one.
 * Errors: in words, with what mends them. */
#ifndef SHIM_APP_MIGRATE_KINE_FILE_H
#define SHIM_APP_MIGRATE_KINE_FILE_H

#include "shim/app/migrate/source.h"

#include <sqlite3.h>
#include <sys/stat.h>

struct kine_file {
	const char *path; /* the caller's */
	char *wal_path;
	int fd; /* closed last: that ends all locks of this process */
	sqlite3 *db;
	bool is_used; /* by another process, */
	pid_t user;   /* this one, where that can be told */
	struct stat state, wal_state;
};

enum err kine_file_open(struct kine_file *file, const char *path,
			char problem[STORE_PROBLEM_BYTES]);
void kine_file_close(struct kine_file *file);

/* What cannot be read of it, in words, after SQLite's result code. */
enum err kine_file_failed(const struct kine_file *file, int code,
			  char problem[STORE_PROBLEM_BYTES]);

/* What the file, and those beside it, tell of rows that are not in it. */
void kine_file_remark(const struct kine_file *file, struct source *source);

/* After the last reading. */
enum err kine_file_check(const struct kine_file *file, char problem[STORE_PROBLEM_BYTES]);

#endif
