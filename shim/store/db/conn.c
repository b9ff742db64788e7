/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/db/conn.h"

#include "shim/base/crc32c.h"
#include "shim/base/exit.h"
#include "shim/store/db/row_crc.h"
#include "shim/store/db/self_test.h"
#include "shim/store/vfs/pages.h"

#include <assert.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* Readers see one another's files through the page cache of the kernel; a small cache of their own
 * is enough, for SQLite empties it at every commit of the writer. */
#define READER_CACHE_KIB 2000
#define HOLD_PAUSE_MS 10
#define QUEUED_VALUE_BYTES_MAX 4096 /* a larger one costs more than its statement */

static_assert(STMT_COUNT <= 64, "conn.stmts_in_use has a bit for each statement");

static char library_problem[384]; /* empty: the self-test passed */

static void configure(void)
{
	/* Its memory statistics take one mutex at every allocation of every thread. */
	sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0);
	pages_register();
	row_crc_register();
	self_test_run(library_problem, sizeof(library_problem));
}

const char *conn_library_problem(void)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	pthread_once(&once, configure);
	return library_problem[0] ? library_problem : NULL;
}

void conn_configure_library(void)
{
	if (!conn_library_problem())
		return;
	fflush(stdout);
	fprintf(stderr, "kedge: %s\n", library_problem);
	_exit(EXIT_FAILED); /* exit() would run destructors under other threads */
}

static enum err conn_use(struct conn *conn)
{
	if (conn->gate && !conn->is_inside)
		conn_gate_enter(conn);
	return conn->before_use ? conn->before_use(conn) : ERR_OK;
}

/* The writer may suspend the connection as soon as this has returned. */
static void leave_if_idle(struct conn *conn)
{
	if (conn->is_inside && !conn->stmts_in_use && !conn_in_transaction(conn))
		conn_gate_leave(conn);
}

static enum err run_text(struct conn *conn, const char *sql)
{
	int code = sqlite3_exec(conn->db, sql, NULL, NULL, NULL);

	return code == SQLITE_OK ? ERR_OK : conn_error(conn, code, sql);
}

enum err conn_exec(struct conn *conn, const char *sql)
{
	enum err e = conn_use(conn);

	if (!e)
		e = run_text(conn, sql);
	leave_if_idle(conn);
	return e;
}

enum err conn_copy_into(struct conn *conn, const char *path)
{
	char *sql = sqlite3_mprintf("VACUUM INTO %Q", path);
	enum err e = sql ? conn_exec(conn, sql) : fault(ERR_NOMEM, "a statement");

	sqlite3_free(sql);
	return e;
}

static enum err set_pragmas(struct conn *conn, enum conn_mode mode, bool no_fsync)
{
	char sql[512];
	int cache_kib = mode == CONN_WRITE ? DB_CACHE_KIB : READER_CACHE_KIB;

	if (mode == CONN_READ) {
		snprintf(sql, sizeof(sql),
			 "PRAGMA query_only=ON; PRAGMA mmap_size=0; PRAGMA cache_size=-%d;",
			 cache_kib);
		return conn_exec(conn, sql);
	}
	/* page_size and auto_vacuum take effect in an empty file only.  Small pages write few bytes
	 * for a small put: docs/internals/decisions.md has figures.  An incremental vacuum's
	 * pointer pages would cost 14 % more bytes per single put, so free pages are reused and
	 * given back by Defragment alone.  FULL: an acknowledged write survives a power cut.
	 * Without mmap an I/O error is an answer, and no signal.  To overwrite deleted values would
	 * help nobody.
	 *
	 * No page goes to the WAL ahead of its commit: SQLite
	 * before 3.50.2 writes frames without checksums when a savepoint is rolled back after that,
	 * and a start that reads the WAL again takes them for its end. */
	snprintf(sql, sizeof(sql),
		 "PRAGMA page_size=%d; PRAGMA auto_vacuum=NONE; PRAGMA mmap_size=0;"
		 "PRAGMA secure_delete=OFF; PRAGMA temp_store=MEMORY; PRAGMA cache_size=-%d;"
		 "PRAGMA cache_spill=OFF;"
		 "PRAGMA journal_mode=WAL; PRAGMA synchronous=%s; PRAGMA journal_size_limit=%d;"
		 "PRAGMA user_version;", /* a read: from now on the WAL is open */
		 DB_PAGE_BYTES, cache_kib, no_fsync ? "OFF" : "FULL", WAL_SIZE_LIMIT_BYTES);
	return conn_exec(conn, sql);
}

/* Another process that folds right now is waited for. */
static enum err hold_folding(struct conn *conn)
{
	int code = SQLITE_BUSY;

	for (int waited_ms = 0; waited_ms < BUSY_TIMEOUT_MS && code == SQLITE_BUSY;
	     waited_ms += HOLD_PAUSE_MS) {
		code = pages_hold_folding(conn->db);
		if (code == SQLITE_BUSY)
			sqlite3_sleep(HOLD_PAUSE_MS);
	}
	return code == SQLITE_OK ? ERR_OK
				 : conn_error(conn, code, "acquiring the WAL checkpoint lock");
}

enum err conn_open(struct conn *conn, const char *path, enum conn_mode mode, bool no_fsync)
{
	int flags = SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_READWRITE;
	enum err e;
	int code;

	if (mode == CONN_WRITE)
		flags |= SQLITE_OPEN_CREATE;
	conn_configure_library();
	*conn = (struct conn){0};
	code = sqlite3_open_v2(path, &conn->db, flags, PAGES_VFS);
	/* A reader that comes last, beside no server, must not fold a WAL that none has checked. */
	if (code == SQLITE_OK && mode == CONN_READ)
		code = sqlite3_db_config(conn->db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
	if (code == SQLITE_OK && mode == CONN_WRITE)
		code = pages_reserve(conn->db); /* takes effect in an empty file only */
	if (code != SQLITE_OK) {
		e = conn_error(conn, code, "opening the database");
		conn_close(conn);
		return e;
	}
	sqlite3_extended_result_codes(conn->db, 1);
	sqlite3_busy_timeout(conn->db, BUSY_TIMEOUT_MS);
	e = set_pragmas(conn, mode, no_fsync);
	if (!e && mode == CONN_WRITE)
		e = hold_folding(conn);
	if (e)
		conn_close(conn);
	return e;
}

enum err conn_reopen(struct conn *conn, const char *path, enum conn_mode mode, bool no_fsync)
{
	struct conn opened;
	enum err e = conn_open(&opened, path, mode, no_fsync);

	assert(!conn->db);
	conn->db = opened.db;
	conn->is_over_quota = opened.is_over_quota;
	if (!e && conn->cache_size) {
		char sql[64];

		snprintf(sql, sizeof(sql), "PRAGMA cache_size=%lld", (long long)conn->cache_size);
		(void)run_text(conn, sql); /* The connection works with any size. */
	}
	return e;
}

static void close_database(struct conn *conn)
{
	for (size_t i = 0; i < STMT_COUNT; i++) {
		sqlite3_finalize(conn->stmt[i]);
		conn->stmt[i] = NULL;
	}
	if (conn->db) {
		int code = sqlite3_close(conn->db);

		assert(code == SQLITE_OK); /* else a statement or blob was left open: a bug */
	}
	conn->db = NULL;
	wal_index_watch_close(&conn->index_watch);
}

static int note_cache_size(void *context, int count, char **values, char **names)
{
	(void)count;
	(void)names;
	((struct conn *)context)->cache_size = values[0] ? strtoll(values[0], NULL, 10) : 0;
	return 0;
}

void conn_suspend(struct conn *conn)
{
	if (conn->db)
		sqlite3_exec(conn->db, "PRAGMA cache_size", note_cache_size, conn, NULL);
	close_database(conn);
}

void conn_close(struct conn *conn)
{
	close_database(conn);
	free(conn->scratch);
	conn->scratch = NULL;
	conn->scratch_bytes = 0;
	free(conn->queued);
	conn->queued = NULL;
}

static sqlite3_stmt *prepare(struct conn *conn, enum stmt id)
{
	sqlite3_stmt *stmt;
	int code;

	conn->unprepared = conn_use(conn);
	if (!conn->unprepared)
		conn->unprepared = conn_rows_flush(conn);
	if (conn->unprepared)
		return NULL;
	stmt = conn->stmt[id];
	if (stmt) {
		sqlite3_reset(stmt);
		return stmt;
	}
	code = sqlite3_prepare_v3(conn->db, stmt_sql[id], -1, SQLITE_PREPARE_PERSISTENT, &stmt,
				  NULL);
	if (code != SQLITE_OK) {
		conn->unprepared = conn_error(conn, code, stmt_sql[id]);
		return NULL;
	}
	conn->stmt[id] = stmt;
	return stmt;
}

sqlite3_stmt *conn_stmt(struct conn *conn, enum stmt id)
{
	sqlite3_stmt *stmt = prepare(conn, id);

	if (stmt && conn->gate)
		conn->stmts_in_use |= UINT64_C(1) << id;
	leave_if_idle(conn);
	return stmt;
}

void conn_done(struct conn *conn, sqlite3_stmt *stmt)
{
	sqlite3_reset(stmt);
	for (uint64_t rest = conn->stmts_in_use; rest; rest &= rest - 1) {
		int id = __builtin_ctzll(rest);

		if (conn->stmt[id] == stmt)
			conn->stmts_in_use &= ~(UINT64_C(1) << id);
	}
	leave_if_idle(conn);
}

enum err conn_step(struct conn *conn, sqlite3_stmt *stmt, bool *ret_row)
{
	int code = sqlite3_step(stmt);

	if (code != SQLITE_ROW && code != SQLITE_DONE)
		return conn_error(conn, code, sqlite3_sql(stmt));
	*ret_row = code == SQLITE_ROW;
	return ERR_OK;
}

enum err conn_run(struct conn *conn, sqlite3_stmt *stmt)
{
	bool row = false;
	enum err e;

	if (!stmt)
		return conn->unprepared;
	e = conn_step(conn, stmt, &row);
	conn_done(conn, stmt);
	return e;
}

enum err conn_do(struct conn *conn, enum stmt id)
{
	enum err e = id == STMT_BEGIN ? wal_index_watch_check(&conn->index_watch) : ERR_OK;

	if (id == STMT_COMMIT || id == STMT_ROLLBACK)
		conn->stmts_in_use = 0;
	if (!e)
		e = conn_run(conn, conn_stmt(conn, id));
	/* A read transaction that stayed open would hide newer rows, and keep the WAL growing. */
	if (e && id == STMT_COMMIT && conn_in_transaction(conn) &&
	    sqlite3_txn_state(conn->db, NULL) != SQLITE_TXN_WRITE)
		conn_run(conn, conn_stmt(conn, STMT_ROLLBACK));
	return e;
}

enum err conn_commit(struct conn *conn)
{
	enum err e = conn_do(conn, STMT_COMMIT);

	if (!err_is_passing(e) || !pages_commit_may_persist(conn->db))
		return e;
	return fault(ERR_STORAGE,
		     "a commit failed (%s) and could not be removed from the WAL, so its outcome is"
		     " unknown until the next start",
		     err_text(e));
}

enum err conn_number(struct conn *conn, sqlite3_stmt *stmt, int64_t missing, int64_t *ret_number)
{
	bool row = false;
	enum err e;

	if (!stmt)
		return conn->unprepared;
	e = conn_step(conn, stmt, &row);
	if (!e)
		*ret_number = row ? sqlite3_column_int64(stmt, 0) : missing;
	conn_done(conn, stmt);
	return e;
}

bool conn_in_transaction(const struct conn *conn)
{
	if (conn->gate && !conn->is_inside) /* The writer may be closing the database. */
		return false;
	return conn->db && !sqlite3_get_autocommit(conn->db);
}

enum err conn_setting_get(struct conn *conn, const char *name, int64_t missing, int64_t *ret_value)
{
	sqlite3_stmt *stmt = conn_stmt(conn, STMT_SETTING_GET);

	if (!stmt)
		return conn->unprepared;
	sqlite3_bind_text(stmt, 1, name, -1, SQLITE_STATIC);
	return conn_number(conn, stmt, missing, ret_value);
}

enum err conn_setting_set(struct conn *conn, const char *name, int64_t value)
{
	sqlite3_stmt *stmt = conn_stmt(conn, STMT_SETTING_SET);

	if (!stmt)
		return conn->unprepared;
	sqlite3_bind_text(stmt, 1, name, -1, SQLITE_STATIC);
	sqlite3_bind_int64(stmt, 2, value);
	return conn_run(conn, stmt);
}

enum err conn_lease_write(struct conn *conn, int64_t id, int64_t ttl_seconds)
{
	sqlite3_stmt *stmt = conn_stmt(conn, ttl_seconds ? STMT_LEASE_SET : STMT_LEASE_DELETE);

	if (stmt)
		sqlite3_bind_int64(stmt, 1, id);
	if (stmt && ttl_seconds)
		sqlite3_bind_int64(stmt, 2, ttl_seconds);
	return conn_run(conn, stmt);
}

/* --- writing rows ---------------------------------------------------------------------------- */

bool conn_scratch_reserve(struct conn *conn, size_t bytes)
{
	uint8_t *grown;

	if (bytes <= conn->scratch_bytes)
		return true;
	bytes = bytes < 4096 ? 4096 : bytes;
	grown = realloc(conn->scratch, bytes);
	if (!grown)
		return false;
	conn->scratch = grown;
	conn->scratch_bytes = bytes;
	return true;
}

/* count: 1 or ROWS_AT_ONCE. */
static enum err insert(struct conn *conn, const struct row *rows, int count)
{
	sqlite3_stmt *stmt = conn_stmt(conn, count == 1 ? STMT_ROW_INSERT : STMT_ROWS_INSERT);
	size_t stored_bytes = 0;
	uint8_t *room;

	if (!stmt)
		return conn->unprepared;
	for (int i = 0; i < count; i++)
		stored_bytes += rows[i].value.size + ROW_VALUE_CRC_BYTES;
	if (!conn_scratch_reserve(conn, stored_bytes))
		return fault(ERR_NOMEM, "a value of %zu bytes", stored_bytes);
	room = conn->scratch;
	for (int i = 0; i < count; i++)
		room = row_bind(stmt, i * ROW_COLUMNS, &rows[i], room);
	return conn_run(conn, stmt);
}

enum err conn_row_insert(struct conn *conn, const struct row *row)
{
	return insert(conn, row, 1);
}

enum err conn_row_queue(struct conn *conn, const struct row *row)
{
	if (!conn->queued)
		conn->queued = calloc(ROWS_AT_ONCE, sizeof(*conn->queued));
	if (!conn->queued || row->value.size > QUEUED_VALUE_BYTES_MAX)
		return insert(conn, row, 1);
	conn->queued[conn->queued_count++] = *row;
	return conn->queued_count < ROWS_AT_ONCE ? conn->unqueued : conn_rows_flush(conn);
}

enum err conn_rows_flush(struct conn *conn)
{
	size_t count = conn->queued_count;
	int step = count == ROWS_AT_ONCE ? ROWS_AT_ONCE : 1;

	conn->queued_count = 0;
	for (size_t i = 0; i < count && !conn->unqueued; i += (size_t)step)
		conn->unqueued = insert(conn, &conn->queued[i], step);
	return conn->unqueued;
}

void conn_rows_forget(struct conn *conn)
{
	conn->queued_count = 0;
	conn->unqueued = ERR_OK;
}
