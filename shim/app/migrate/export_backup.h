/* SPDX-License-Identifier: Apache-2.0 */
/* export_backup.h - saves the keys of an etcd before `kedge export --overwrite` replaces any.
 *
 * The copy is a data directory named kedge.db.etcd-N inside the exported data directory, so `kedge
 * export` can write it back.  Threads: one.  Errors: a message in problem[]. */
#ifndef SHIM_APP_MIGRATE_EXPORT_BACKUP_H
#define SHIM_APP_MIGRATE_EXPORT_BACKUP_H

#include "shim/app/migrate/export.h"

#include <limits.h>

/* ret_path is "" if the etcd has no key under the order's prefix. */
enum err export_backup(const struct export_order *order, char ret_path[PATH_MAX],
		       char problem[STORE_PROBLEM_BYTES]);

#endif
