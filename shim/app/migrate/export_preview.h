/* SPDX-License-Identifier: Apache-2.0 */
/* export_preview.h - counts what export_run() would write and replace, and writes nothing.
 *
 * Threads: one.  Errors: described in `problem`. */
#ifndef SHIM_APP_MIGRATE_EXPORT_PREVIEW_H
#define SHIM_APP_MIGRATE_EXPORT_PREVIEW_H

#include "shim/app/migrate/export.h"

struct export_preview {
	int64_t keys;	  /* that would be written */
	int64_t replaced; /* of those, how many have another value in the etcd */
	int64_t existing; /* keys that the etcd has under the prefix */
};

enum err export_preview(const struct export_order *order, struct export_preview *ret_preview,
			char problem[STORE_PROBLEM_BYTES]);

#endif
