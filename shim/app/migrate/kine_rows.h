/* SPDX-License-Identifier: Apache-2.0 */
/* kine_rows.h - a new SQLite file with the table of a kine, which holds one row for each key.
 *
 * It grows under a temporary name beside its own, which it gets in the end.
 * Ownership: kine_rows_open() .. kine_rows_close(), which accepts zeroed memory and leaves nothing
 * behind of a file that was not finished.  Threads: one.  Errors: in words. */
#ifndef SHIM_APP_MIGRATE_KINE_ROWS_H
#define SHIM_APP_MIGRATE_KINE_ROWS_H

#include "api/op.h"
#include "shim/snapshot/part.h"
#include "shim/store/store.h"

#include <sqlite3.h>

struct kine_rows {
	char path[PATH_MAX]; /* after following symbolic links */
	struct part_file part;
	sqlite3 *db; /* in a transaction until kine_rows_end() */
	sqlite3_stmt *insert;
	int64_t revision; /* of the last row */
};

/* A key of a kine's own book-keeping, or of an apiserver's about revisions. */
bool kine_rows_is_own(struct bytes key);

enum err kine_rows_open(struct kine_rows *rows, const char *path,
			char problem[STORE_PROBLEM_BYTES]);
void kine_rows_close(struct kine_rows *rows);

/* In the order of revisions.  kv->lease is a time to live in seconds; its revisions and version
 * become those that the kine will tell of it. */
enum err kine_rows_add(struct kine_rows *rows, struct kv *kv, char problem[STORE_PROBLEM_BYTES]);
/* All rows are there, and the store is at this revision; they can be read at part.path. */
enum err kine_rows_end(struct kine_rows *rows, int64_t head, char problem[STORE_PROBLEM_BYTES]);
/* Syncs the file and gives it its name. */
enum err kine_rows_finish(struct kine_rows *rows, char problem[STORE_PROBLEM_BYTES]);

#endif
