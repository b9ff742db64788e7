/* SPDX-License-Identifier: Apache-2.0 */
/* kine_export.h - the keys of a data folder as the SQLite file of a kine, with which k3s goes on.
 *
 * A kine's table is a log whose ids are revisions.  So each key is the row of its last change,
 * under the revision that it has here, and clients that know it by that still do.  A kine gives
 * each change a revision of its own: where one transaction wrote several keys, those after the
 * first get the next free ones.  The file's own revision is higher by `bump`, and all before it
 * counts as compacted: whatever the folder's server still wrote, no revision stands for two things,
 * and who watches is told to list anew.  Leases become times to live, which begin when that kine
 * starts.
 *
 * The file appears whole, compared with the folder, or not at all; nothing is ever overwritten.
 * Threads: one.  Memory: the index of the folder, and some MiB.  Errors: in words. */
#ifndef SHIM_APP_MIGRATE_KINE_EXPORT_H
#define SHIM_APP_MIGRATE_KINE_EXPORT_H

#include "shim/app/migrate/tally.h"
#include "shim/store/store.h"

struct kine_order {
	const char *data_dir;
	const char *prefix; /* only keys that begin with it */
	const char *path;
	int64_t bump_revision; /* 0: a billion */
};

struct kine_exported {
	struct tally tally; /* equal for both */
	int64_t moved;	    /* keys that got a higher revision than they have here */
	int64_t revision;   /* of the folder */
	int64_t head;	    /* the revision at which the file begins */
	bool written;	    /* the folder's server went on meanwhile */
};

enum err kine_export_run(const struct kine_order *order, struct kine_exported *ret_exported,
			 char problem[STORE_PROBLEM_BYTES]);

#endif
