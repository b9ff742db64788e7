/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/db/small_tables.h"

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

static bool has_column(struct conn *conn)
{
	return sqlite3_table_column_metadata(conn->db, "main", "settings", "crc", NULL, NULL, NULL,
					     NULL, NULL) == SQLITE_OK;
}

enum err small_tables_upgrade(struct conn *conn)
{
	enum err e = has_column(conn) ? ERR_OK : conn_exec(conn, upgrade_sql);

	if (e && conn_in_transaction(conn))
		conn_do(conn, STMT_ROLLBACK);
	return e;
}

enum err small_tables_check(struct conn *conn, row_crc_fn *fn, void *context)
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
