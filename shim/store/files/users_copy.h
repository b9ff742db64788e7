/* SPDX-License-Identifier: Apache-2.0 */
/* users_copy.h - a copy of the users record outside the database.
 *
 * Without the record, authentication is off.  The copy lets a repair restore the record, or prove
 * that there was none.  It is written after the commit and before the response, so it has every
 * acknowledged change.  The file holds the record, and then a little-endian CRC-32C.
 *
 * Threads: the writer, or the owner of a store that is not running. */
#ifndef SHIM_STORE_FILES_USERS_COPY_H
#define SHIM_STORE_FILES_USERS_COPY_H

#include "shim/base/buffer.h"
#include "shim/store/db/conn.h"

#define USERS_COPY_NAME "kedge.users"
#define USERS_COPY_BYTES_MAX (STATE_VALUE_BYTES_MAX + 8)

/* Fills an empty buffer with the record.  Returns false if the file is missing or damaged. */
bool users_copy_read(const char *data_dir, struct buffer *record);
/* Writes the record to the database, unless the copy is empty, missing or damaged.  An empty copy
 * is valid, and proves that there were no users. */
enum err users_copy_restore(const char *data_dir, struct conn *conn, bool *ret_is_valid);
/* Writes the copy if it differs.  After a failure, which is logged, there is no valid copy. */
void users_copy_update(const char *data_dir, struct conn *conn);
/* The same at a start, when the copy has every acknowledged change.  If the database cannot be
 * read, the copy stays as it is, because a repair will need it. */
void users_copy_check(const char *data_dir, struct conn *conn);

#endif
