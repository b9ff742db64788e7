/* SPDX-License-Identifier: Apache-2.0 */
/* restore.h - the dry run of store_snapshot_restore(). */
#ifndef SHIM_SNAPSHOT_RESTORE_H
#define SHIM_SNAPSHOT_RESTORE_H

#include "shim/store/store.h"

/* Makes the checks of a restore, and changes nothing.  On success, `problem` describes the
 * snapshot. */
enum err snapshot_try_restore(const char *path, const char *data_dir, const struct restore_how *how,
			      char problem[STORE_PROBLEM_BYTES]);

#endif
