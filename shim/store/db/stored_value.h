/* SPDX-License-Identifier: Apache-2.0 */
/* stored_value.h - reads a value as it is stored: with its checksum, and unverified.
 *
 * Ownership: stored_value_open(), then stored_value_close() whatever it returned.
 * Threads: the connection's.  Errors: as in conn.h. */
#ifndef SHIM_STORE_DB_STORED_VALUE_H
#define SHIM_STORE_DB_STORED_VALUE_H

#include "shim/store/db/conn.h"

/* The result is valid until the close.  It is empty for a tombstone, a missing row or an error. */
enum err stored_value_open(struct conn *conn, int64_t row, struct bytes *ret_stored);
void stored_value_close(struct conn *conn);

#endif
