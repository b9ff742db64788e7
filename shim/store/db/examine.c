/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/db/examine.h"

#include "shim/base/plain.h"
#include "shim/store/db/small_tables.h"
#include "shim/store/db/wal.h"
#include "shim/store/load.h"

#include <stdarg.h>

#define STRUCTURE_FINDINGS_MAX 100 /* beyond, it is no better known */
#define STOP_CHECK_STEPS 2000 /* of SQLite's virtual machine, about 200 rows */

void check_found(struct check_report *report, const char *format, ...)
{
	va_list arguments;

	report->findings++;
	if (!report->out)
		return;
	va_start(arguments, format);
	plain_line_args(report->out, format, arguments);
	va_end(arguments);
}

enum err check_open(struct examined *examined, const char *db_path, bool writable)
{
	struct conn *conn = &examined->conn;
	int code;

	conn_configure_library();
	code = sqlite3_open_v2(db_path, &conn->db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX,
			       PAGES_VFS);
	if (code == SQLITE_OK)
		code = pages_note(conn->db, &examined->noted);
	/* Closing must not fold the WAL, which may be what is damaged. */
	if (code == SQLITE_OK)
		code = sqlite3_db_config(conn->db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
	if (code != SQLITE_OK)
		return conn_error(conn, code, "opening the database");
	sqlite3_extended_result_codes(conn->db, 1);
	sqlite3_busy_timeout(conn->db, 10000);
	if (examined->report && examined->report->should_stop)
		sqlite3_progress_handler(conn->db, STOP_CHECK_STEPS, examined->report->should_stop,
					 examined->report->context);
	if (!writable && sqlite3_exec(conn->db, "PRAGMA query_only=ON", NULL, NULL, NULL))
		return ERR_DAMAGED;
	return ERR_OK;
}

/* --- structure -------------------------------------------------------------------------------- */

static int structure_line(void *context, int count, char **columns, char **names)
{
	struct examined *examined = context;

	(void)count;
	(void)names;
	for (const char *line = columns[0]; line && *line; line += *line == '\n') {
		int size = (int)strcspn(line, "\n");

		if (strcmp(line, "ok") != 0 && strncmp(line, "*** in database", 15) != 0) {
			examined->structure_findings++;
			check_found(examined->report, "%.*s", size, line);
		}
		line += size;
	}
	return 0;
}

enum err check_structure(struct examined *examined)
{
	sqlite3 *db = examined->conn.db;
	char sql[64];
	int code;

	snprintf(sql, sizeof(sql), "PRAGMA integrity_check(%d)", STRUCTURE_FINDINGS_MAX);
	code = sqlite3_exec(db, sql, structure_line, examined, NULL);
	if (code == SQLITE_OK)
		return ERR_OK;
	if (code == SQLITE_INTERRUPT)
		return ERR_STOPPED;
	if (code == SQLITE_FULL ||
	    ((code & 0xff) == SQLITE_CANTOPEN && wal_has_no_space(sqlite3_db_filename(db, "main"))))
		return ERR_NO_SPACE;
	if ((code & 0xff) == SQLITE_BUSY ||
	    (code & 0xff) == SQLITE_CANTOPEN) /* no sign of damage */
		return conn_error(&examined->conn, code, "checking the database");
	examined->structure_findings++;
	check_found(examined->report, "cannot read the database structure: %s", sqlite3_errmsg(db));
	return (code & 0xff) == SQLITE_NOMEM ? ERR_NOMEM : ERR_DAMAGED;
}

bool check_finds_stale_page(const char *db_path)
{
	struct examined examined = {.report = &(struct check_report){0}};
	enum err e = check_open(&examined, db_path, false);
	int error = 0;

	if (!e)
		e = check_structure(&examined);
	if (examined.structure_findings) /* An unreadable sector is reported as a finding too. */
		sqlite3_file_control(examined.conn.db, "main", SQLITE_FCNTL_LAST_ERRNO, &error);
	conn_close(&examined.conn);
	return e != ERR_NOMEM && examined.structure_findings && !examined.noted.count && !error;
}

/* --- rows ------------------------------------------------------------------------------------- */

static bool is_placeholder(sqlite3_stmt *stmt)
{
	const void *stored = sqlite3_column_blob(stmt, ROW_COLUMNS);
	size_t size = (size_t)sqlite3_column_bytes(stmt, ROW_COLUMNS);

	return size > ROW_VALUE_CRC_BYTES &&
	       row_is_placeholder(sqlite3_column_int64(stmt, 0), bytes_of(stored, size));
}

enum err check_rows(struct examined *examined, check_row_fn *fn, void *context)
{
	struct conn *conn = &examined->conn;
	sqlite3_stmt *stmt = conn_stmt(conn, STMT_ROW_SCAN);
	int64_t previous = 0;
	bool found = false;
	enum err e;

	if (!stmt)
		return ERR_DAMAGED;
	sqlite3_bind_int64(stmt, 1, 0);
	sqlite3_bind_int64(stmt, 2, INT64_MAX);
	while (!(e = conn_step(conn, stmt, &found)) && found) {
		/* What is in a damaged row is a hint for people only. */
		struct row row = {.rev = sqlite3_column_int64(stmt, 0)};
		bool sound;

		row.key.data = sqlite3_column_blob(stmt, 1);
		row.key.size = (size_t)sqlite3_column_bytes(stmt, 1);
		sound = !conn_row_read(conn, stmt, !is_placeholder(stmt), &row) &&
			row.rev > previous;
		previous = row.rev;
		e = fn(context, &row, sound);
		if (e)
			break;
	}
	sqlite3_reset(stmt);
	return e;
}

/* --- beside the log --------------------------------------------------------------------------- */

static void check_leases(struct examined *examined)
{
	sqlite3_stmt *stmt = conn_stmt(&examined->conn, STMT_LEASE_SCAN);
	bool found = false;
	enum err e = stmt ? ERR_OK : ERR_DAMAGED;

	while (!e && !(e = conn_step(&examined->conn, stmt, &found)) && found) {
		long long id = sqlite3_column_int64(stmt, 0), ttl = sqlite3_column_int64(stmt, 1);

		if (!load_lease_is_sound(id, ttl))
			check_found(examined->report,
				    "leases: lease %lld has an invalid TTL of %lld s", id, ttl);
	}
	sqlite3_reset(stmt);
	if (e)
		check_found(examined->report, "leases: cannot be read");
}

static void check_numbers(struct examined *examined, struct schema_numbers *ret_numbers)
{
	struct schema_numbers numbers = {.head = 1, .compacted = REV_MAIN_MAX};

	if (schema_numbers_read(&examined->conn, &numbers))
		check_found(examined->report, "settings: cannot be read");
	else if (schema_numbers_flaw(&numbers))
		check_found(examined->report, "settings: %s", schema_numbers_flaw(&numbers));
	*ret_numbers = numbers;
}

static void found_small(void *context, const char *table, const char *row)
{
	check_found(context,
		    "%s: %s has a checksum mismatch; it is corrupt, or another program changed it",
		    table, row);
}

void check_small(struct examined *examined, struct schema_numbers *ret_numbers)
{
	check_numbers(examined, ret_numbers);
	check_leases(examined);
	if (small_tables_check(&examined->conn, found_small, examined->report))
		check_found(examined->report, "settings, leases, alarms or state: cannot be read");
}
