/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/snapshot/records.h"

struct kv records_kv(const struct row *row)
{
	return (struct kv){
		.key = row->key,
		.value = row->value,
		.create_revision = row->create_revision,
		.mod_revision = row_main(row->rev),
		.version = row->version,
		.lease = row->lease,
	};
}

struct row records_row(const struct kv *kv, int64_t number, unsigned flags)
{
	return (struct row){
		.rev = number,
		.key = kv->key,
		.value = kv->value,
		.create_revision = kv->create_revision,
		.version = kv->version,
		.lease = kv->lease,
		.flags = flags,
	};
}

struct bytes records_column(sqlite3_stmt *stmt, int index)
{
	const void *data = sqlite3_column_blob(stmt, index);

	return bytes_of(data, (size_t)sqlite3_column_bytes(stmt, index));
}

void records_bind(sqlite3_stmt *stmt, int index, struct bytes bytes)
{
	/* A NULL pointer would bind NULL, which is not the empty blob. */
	sqlite3_bind_blob64(stmt, index, bytes.size ? (const void *)bytes.data : "", bytes.size,
			    SQLITE_STATIC);
}

enum err records_set_lease(struct conn *conn, int64_t id, int64_t ttl_seconds)
{
	sqlite3_stmt *stmt = conn_stmt(conn, STMT_LEASE_SET);

	if (!stmt)
		return ERR_STORAGE;
	sqlite3_bind_int64(stmt, 1, id);
	sqlite3_bind_int64(stmt, 2, ttl_seconds);
	return conn_run(conn, stmt);
}

enum err records_set_state(struct conn *conn, struct bytes name, struct bytes value)
{
	sqlite3_stmt *stmt = conn_stmt(conn, STMT_STATE_SET);

	if (!stmt)
		return ERR_STORAGE;
	records_bind(stmt, 1, name);
	records_bind(stmt, 2, value);
	return conn_run(conn, stmt);
}
