/* SPDX-License-Identifier: Apache-2.0 */
/* records.h - keys, leases and sync's records on their way between a database and other forms.
 *
 * Threads: the connection's.  Errors: of conn.h. */
#ifndef SHIM_COPY_RECORDS_H
#define SHIM_COPY_RECORDS_H

#include "shim/store/conn.h"
#include "shim/store/internal.h"

/* Both point to the same key and value. */
struct kv records_kv(const struct row *row);
struct row records_row(const struct kv *kv, int64_t number, unsigned flags);

/* Lives until the statement moves. */
struct bytes records_column(sqlite3_stmt *stmt, int index);
void records_bind(sqlite3_stmt *stmt, int index, struct bytes bytes);

enum err records_set_lease(struct conn *conn, int64_t id, int64_t ttl_seconds);
enum err records_set_state(struct conn *conn, struct bytes name, struct bytes value);

#endif
