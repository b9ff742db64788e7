/* SPDX-License-Identifier: Apache-2.0 */
/* save.h - a snapshot from a data folder, whose server may be running: `kedge snapshot save`.
 *
 * It gets its name when it was read back; until then a file of that name stays as it is.  What
 * killed runs left in the same folder is removed (part.h).
 * Threads: any.  Errors: in words. */
#ifndef SHIM_COPY_SAVE_H
#define SHIM_COPY_SAVE_H

#include "shim/store/store.h"

/* store_snapshot_save(), and what was read back. */
enum err save_snapshot(const char *data_dir, const char *path, struct snapshot_status *ret_status,
		       char problem[STORE_PROBLEM_BYTES]);

#endif
