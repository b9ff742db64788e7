/* SPDX-License-Identifier: Apache-2.0 */
/* check.h - searches a data directory for damage.
 *
 * Threads: the caller's.  A server may run during a check.
 * Errors: DAMAGED when there is damage; others are described in `problem`. */
#ifndef SHIM_SNAPSHOT_CHECK_H
#define SHIM_SNAPSHOT_CHECK_H

#include "shim/store/db/examine.h"
#include "shim/store/store.h"

/* Reads and verifies everything: WAL, every page in use, the structure of the database, every row
 * with its value.  Changes nothing. */
enum err store_check(const char *data_dir, struct check_report *report,
		     char problem[STORE_PROBLEM_BYTES]);

#endif
