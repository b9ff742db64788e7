/* SPDX-License-Identifier: Apache-2.0 */
/* import.h - a new data folder from a source, compared with it before it gets its name.
 *
 * Threads: one.  Memory: what the source needs, and some 40 MiB.  Errors: in words; then there is
 * no database in the folder. */
#ifndef SHIM_APP_MIGRATE_IMPORT_H
#define SHIM_APP_MIGRATE_IMPORT_H

#include "shim/app/migrate/source.h"
#include "shim/app/migrate/tally.h"

struct imported {
	struct tally tally; /* equal for both */
	int64_t leases;
	int64_t head; /* the revision at which the new store begins */
};

/* Removes the empty database that a server has created at its first start, unless the directory
 * also has an identity.  It fails if a server is using that database. */
enum err import_remove_unused(const char *data_dir, char problem[STORE_PROBLEM_BYTES]);
enum err import_run(struct source *source, const char *data_dir, int64_t bump_revision,
		    struct imported *ret_imported, char problem[STORE_PROBLEM_BYTES]);

#endif
