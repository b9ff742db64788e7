/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/snapshot/amend.h"

#include "shim/snapshot/records.h"

static enum err amend_row(struct conn *conn, struct restore_amendment *amendment, int64_t number,
			  int64_t revision)
{
	struct buffer value = BUFFER_INIT(AMENDMENT_BYTES_MAX);
	struct arena arena;
	struct row row;
	enum err e;

	arena_init(&arena, AMENDMENT_BYTES_MAX);
	e = conn_row_at(conn, number, true, &arena, &row);
	if (!e && row.version)
		e = amendment->change(row.value, &value);
	if (!e && value.size) {
		struct kv kv = records_kv(&row);

		kv.value = buffer_bytes(&value);
		kv.version++;
		row = records_row(&kv, ROW_OF(revision, amendment->count++), 0);
		e = conn_row_insert(conn, &row);
	}
	arena_fini(&arena);
	buffer_fini(&value);
	return e;
}

enum err amend_rows(struct conn *conn, struct restore_amendment *amendment, int64_t *head)
{
	static const char sql[] = "SELECT max(rev) FROM log WHERE substr(key, 1, length(?1)) = ?1 "
				  "GROUP BY key";
	sqlite3_stmt *stmt = NULL;
	int code = sqlite3_prepare_v2(conn->db, sql, -1, &stmt, NULL);
	bool has_row = true;
	enum err e = ERR_OK;

	if (code != SQLITE_OK)
		return conn_error(conn, code, "reading the keys");
	records_bind(stmt, 1, bytes_of_string(amendment->prefix));
	/* The table has no index on keys, so SQLite sorts all rows before it returns the first. */
	while (!e && !(e = conn_step(conn, stmt, &has_row)) && has_row)
		e = amend_row(conn, amendment, sqlite3_column_int64(stmt, 0), *head + 1);
	sqlite3_finalize(stmt);
	*head += amendment->count > 0;
	return e;
}
