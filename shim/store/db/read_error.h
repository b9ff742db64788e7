/* SPDX-License-Identifier: Apache-2.0 */
/* read_error.h - whether the disk has refused a read of the database or its WAL in this process.
 *
 * The store treats such a read as corruption, but unlike corruption it may succeed the next time.
 * Threads: any. */
#ifndef SHIM_STORE_DB_READ_ERROR_H
#define SHIM_STORE_DB_READ_ERROR_H

#include <stdbool.h>

/* Returns its argument. */
bool read_error_note(bool has_failed);
bool read_error_has_occurred(void);

#endif
