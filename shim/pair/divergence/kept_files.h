/* SPDX-License-Identifier: Apache-2.0 */
/* kept_files.h - the snapshots that a member saves in its data directory before the leader's data
 * replaces data that exists nowhere else. kedge never deletes them.
 *
 * Threads: any.  Errors: a message in problem[]. */
#ifndef SHIM_PAIR_DIVERGENCE_KEPT_FILES_H
#define SHIM_PAIR_DIVERGENCE_KEPT_FILES_H

#include "shim/store/store.h"

#define KEPT_PATH_BYTES 4096
#define KEPT_FILES_MAX 1000 /* of each kind */

enum kept_kind {
	KEPT_DIVERGED, /* kedge.db.apart-N: has acknowledged writes that the pair does not serve */
	KEPT_UNCONFIRMED, /* kedge.db.unconfirmed-N: has a last write of unknown outcome */
	KEPT_KINDS
};

/* A path that no file has yet, and that sorts after the existing ones. */
enum err kept_file_name(const char *data_dir, enum kept_kind kind, char ret_path[KEPT_PATH_BYTES],
			char problem[STORE_PROBLEM_BYTES]);

struct kept_file {
	enum kept_kind kind;
	const char *path; /* valid during the call */
	int64_t bytes;
	int64_t saved_ms; /* by the wall clock */
};

/* Calls fn for each kept file, in the order of their names.  It may block on the disk. */
typedef void kept_file_fn(void *context, const struct kept_file *file);
void kept_files_list(const char *data_dir, kept_file_fn *fn, void *context);

#endif
