/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/row_crc.h"

#include "shim/base/crc32c.h"

static const char upgrade_sql[] =
	"BEGIN IMMEDIATE;"
	"ALTER TABLE settings ADD COLUMN crc INTEGER; ALTER TABLE leases ADD COLUMN crc INTEGER;"
	"ALTER TABLE alarms ADD COLUMN crc INTEGER; ALTER TABLE state ADD COLUMN crc INTEGER;"
	"UPDATE settings SET crc = row_crc('settings', name, value);"
	"UPDATE leases SET crc = row_crc('leases', id, ttl);"
	"UPDATE alarms SET crc = row_crc('alarms', alarm);"
	"COMMIT";

static const char check_sql[] =
	"SELECT 'settings', name FROM settings WHERE crc <> row_crc('settings', name, value)"
	" UNION ALL SELECT 'leases', id FROM leases WHERE crc <> row_crc('leases', id, ttl)"
	" UNION ALL SELECT 'alarms', alarm FROM alarms WHERE crc <> row_crc('alarms', alarm)"
	" UNION ALL SELECT 'state', hex(substr(name, 1, 32)) FROM state"
	" WHERE crc <> row_crc('state', name, value)";

/* The type of a column counts, and where it ends. */
static uint32_t add_value(uint32_t crc, sqlite3_value *value)
{
	uint8_t head[9] = {(uint8_t)sqlite3_value_type(value)};
	bool is_number = head[0] == SQLITE_INTEGER;
	uint64_t number = is_number ? (uint64_t)sqlite3_value_int64(value)
				    : (uint64_t)sqlite3_value_bytes(value);

	for (int i = 0; i < 8; i++)
		head[1 + i] = (uint8_t)(number >> (8 * i));
	crc = crc32c(crc, bytes_of(head, sizeof(head)));
	return is_number || !number
		       ? crc
		       : crc32c(crc, bytes_of(sqlite3_value_blob(value), (size_t)number));
}

static void row_crc(sqlite3_context *context, int count, sqlite3_value **values)
{
	uint32_t crc = 0;

	for (int i = 0; i < count; i++)
		crc = add_value(crc, values[i]);
	sqlite3_result_int64(context, crc);
}

static int add_function(sqlite3 *db)
{
	return sqlite3_create_function_v2(db, "row_crc", -1, SQLITE_UTF8 | SQLITE_DETERMINISTIC,
					  NULL, row_crc, NULL, NULL, NULL);
}

void row_crc_register(void)
{
	sqlite3_auto_extension((void (*)(void))add_function);
}

static bool has_column(struct conn *conn)
{
	return sqlite3_table_column_metadata(conn->db, "main", "settings", "crc", NULL, NULL, NULL,
					     NULL, NULL) == SQLITE_OK;
}

enum err row_crc_upgrade(struct conn *conn)
{
	enum err e = has_column(conn) ? ERR_OK : conn_exec(conn, upgrade_sql);

	if (e && conn_in_transaction(conn))
		conn_do(conn, STMT_ROLLBACK);
	return e;
}

enum err row_crc_check(struct conn *conn, row_crc_fn *fn, void *context)
{
	sqlite3_stmt *stmt = NULL;
	bool found = false;
	enum err e;
	int code;

	if (!has_column(conn))
		return ERR_OK;
	code = sqlite3_prepare_v2(conn->db, check_sql, -1, &stmt, NULL);
	if (code != SQLITE_OK)
		return conn_error(conn, code, "reading the metadata tables");
	while (!(e = conn_step(conn, stmt, &found)) && found)
		fn(context, (const char *)sqlite3_column_text(stmt, 0),
		   (const char *)sqlite3_column_text(stmt, 1));
	sqlite3_finalize(stmt);
	return e;
}
