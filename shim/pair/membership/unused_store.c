/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/membership/unused_store.h"

#include "shim/store/db/schema.h"
#include "shim/store/db/wal.h"
#include "shim/store/files/datadir.h"
#include "shim/store/files/saved_db.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static bool has_no_rows(struct conn *conn)
{
	static const char sql[] = "SELECT EXISTS(SELECT 1 FROM log) OR EXISTS(SELECT 1 FROM leases)"
				  " OR EXISTS(SELECT 1 FROM state)";
	sqlite3_stmt *stmt = NULL;
	bool is_empty = sqlite3_prepare_v2(conn->db, sql, -1, &stmt, NULL) == SQLITE_OK &&
			sqlite3_step(stmt) == SQLITE_ROW && !sqlite3_column_int(stmt, 0);

	sqlite3_finalize(stmt);
	return is_empty;
}

static bool is_empty_up_to(const char *data_dir, int64_t head_max)
{
	char *path = datadir_path(data_dir, STORE_DB_NAME);
	char problem[STORE_PROBLEM_BYTES];
	struct schema_numbers numbers;
	struct conn conn = {0};
	bool has_no_tables = true;
	/* A file without tables may be the truncated rest of a database, so it counts as data. */
	bool is_unused = path && !schema_probe(path, &has_no_tables, problem) && !has_no_tables &&
			 !conn_open(&conn, path, CONN_READ, false) &&
			 !schema_numbers_read(&conn, &numbers) && numbers.head <= head_max &&
			 has_no_rows(&conn);

	conn_close(&conn);
	free(path);
	return is_unused;
}

/* SQLite would discard the commits of a damaged WAL, and the database could then look empty. */
static bool may_open(const char *data_dir)
{
	char path[PATH_MAX], problem[STORE_PROBLEM_BYTES];

	snprintf(path, sizeof(path), "%s/" STORE_DB_NAME, data_dir);
	return wal_is_in_use(path) || !wal_check(path, problem);
}

bool unused_store_is_in(const char *data_dir)
{
	return may_open(data_dir) && is_empty_up_to(data_dir, 1);
}

bool unused_store_may_have_data(const char *data_dir)
{
	return saved_db_or_database_exists(data_dir) &&
	       !(may_open(data_dir) && is_empty_up_to(data_dir, INT64_MAX));
}

bool unused_store_is_empty_while_open(const char *data_dir)
{
	return is_empty_up_to(data_dir, INT64_MAX);
}

void unused_store_remove(const char *data_dir)
{
	static const char *const suffixes[] = {"-shm", "-wal", ""};
	char path[PATH_MAX];

	for (size_t i = 0; i < sizeof(suffixes) / sizeof(*suffixes); i++) {
		snprintf(path, sizeof(path), "%s/" STORE_DB_NAME "%s", data_dir, suffixes[i]);
		unlink(path);
	}
}
