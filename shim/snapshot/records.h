/* SPDX-License-Identifier: Apache-2.0 */
/* records.h - helpers that convert rows, leases and state records between a database and other
 * formats.
 *
 * Threads: the connection's.  Errors: as in conn.h. */
#ifndef SHIM_SNAPSHOT_RECORDS_H
#define SHIM_SNAPSHOT_RECORDS_H

#include "shim/store/db/conn.h"
#include "shim/store/internal.h"

/* In both conversions, the result points to the argument's key and value. */
struct kv records_kv(const struct row *row);
struct row records_row(const struct kv *kv, int64_t number, unsigned flags);

/* The result is valid until the statement is stepped or reset. */
struct bytes records_column(sqlite3_stmt *stmt, int index);
void records_bind(sqlite3_stmt *stmt, int index, struct bytes bytes);

enum err records_set_lease(struct conn *conn, int64_t id, int64_t ttl_seconds);
enum err records_set_state(struct conn *conn, struct bytes name, struct bytes value);

#endif
