/* SPDX-License-Identifier: Apache-2.0 */
/* conn.h - one SQLite connection with its statements, and the rows of the log as they are stored.
 *
 * Ownership: conn_open() .. conn_close(); close accepts zeroed memory.
 * Threads: a connection belongs to one thread at a time (it is opened without SQLite's mutexes).
 * Errors: every failure of SQLite becomes one of ours in conn_error(), which asks the system why.
 * NO_SPACE, LOCKED and READ_ONLY are answers, all others are faults and are logged there. */
#ifndef SHIM_STORE_DB_CONN_H
#define SHIM_STORE_DB_CONN_H

#include "shim/base/arena.h"
#include "shim/base/bytes.h"
#include "shim/base/err.h"
#include "shim/base/limits.h"
#include "shim/store/db/conn_gate.h"
#include "shim/store/db/row_format.h"
#include "shim/store/db/sql.h"
#include "shim/store/db/wal_index_watch.h"
#include "shim/store/read/value_cache.h"

#include <sqlite3.h>

/* Rows that clients can already see, but that are not in the database yet. */
struct uncommitted_rows {
	/* Copies the row's value to `room`, or returns false if the row is not among them. */
	bool (*read)(void *context, int64_t row, size_t value_bytes, uint8_t *room);
	void *context;
	const _Atomic int64_t *settled; /* the newest revision in the database */
};

struct conn {
	sqlite3 *db;
	sqlite3_stmt *stmt[STMT_COUNT]; /* NULL until first used */
	uint8_t *scratch;		/* a value with its checksum on the way in or out */
	size_t scratch_bytes;
	struct value_cache *values;	     /* looked at first; NULL: none */
	bool keeps_values;		     /* what it reads is committed, and worth keeping */
	struct uncommitted_rows uncommitted; /* looked at next; zeroed: there are none */
	bool is_over_quota;		     /* the latest NO_SPACE: of the user, not the disk */
	enum err unprepared;		     /* why conn_stmt() gave none */
	struct row *queued;		     /* see conn_row_queue(); NULL until first used */
	size_t queued_count;
	enum err unqueued; /* why some of them are not in the log */
	/* Called before each use, to reopen a suspended connection (scratch.h); may be NULL. */
	enum err (*before_use)(struct conn *conn);
	/* Open only for the writer of a server.  Checked before each write transaction. */
	struct wal_index_watch index_watch;
	int64_t cache_size; /* SQLite's setting, kept while suspended; 0: the default */
	/* Only the readers of a server have a gate (conn_gate.h). */
	struct conn_gate *gate;
	struct list gate_node; /* guarded by the gate's lock */
	bool is_inside;
	uint64_t stmts_in_use; /* a bit for each statement between conn_stmt() and conn_done() */
};

#define BUSY_TIMEOUT_MS 10000	/* only a WAL recovery or a foreign sqlite3 shell makes us wait */
#define WRITER_PATIENCE_MS 1000 /* of a writer that serves: then it says why it waits */

enum conn_mode { CONN_READ, CONN_WRITE };

/* Sets SQLite up for the whole process and tests it (self_test.h); call it before any other use of
 * SQLite.  If the library is incompatible, this prints why and ends the process with EXIT_FAILED,
 * so that no command can misread the failure as corrupt data. */
void conn_configure_library(void);
/* The same for a caller that reports the failure itself.  Returns the message, or NULL. */
const char *conn_library_problem(void);

/* Opens an existing file; a writer also sets how the file is made and written. */
enum err conn_open(struct conn *conn, const char *path, enum conn_mode mode, bool no_fsync);
/* Closes the database.  The fields that the owner has set stay, for conn_reopen(). */
void conn_close(struct conn *conn);
/* Closes only what SQLite has open.  conn_reopen() restores the size of the page cache. */
void conn_suspend(struct conn *conn);
enum err conn_reopen(struct conn *conn, const char *path, enum conn_mode mode, bool no_fsync);

/* The prepared statement, reset and without bindings; NULL after a fault, which is logged. */
sqlite3_stmt *conn_stmt(struct conn *conn, enum stmt id);
/* Resets a statement, which may be NULL, after its last use.  Until then, or until its transaction
 * ends, a reader of a server delays each defragmentation. */
void conn_done(struct conn *conn, sqlite3_stmt *stmt);
/* Steps a statement that gives no rows and resets it. */
enum err conn_run(struct conn *conn, sqlite3_stmt *stmt);
/* The two above for a statement without parameters. */
enum err conn_do(struct conn *conn, enum stmt id);
/* Commits a write transaction.  An error for which err_is_passing() holds guarantees that the
 * transaction is absent, also after a crash. */
enum err conn_commit(struct conn *conn);
/* Steps; ret_row tells whether a row is there.  The caller calls conn_done(). */
enum err conn_step(struct conn *conn, sqlite3_stmt *stmt, bool *ret_row);
/* One number from a statement of one row; `missing` when there is no row. */
enum err conn_number(struct conn *conn, sqlite3_stmt *stmt, int64_t missing, int64_t *ret_number);
/* Text that runs once: pragmas, VACUUM. */
enum err conn_exec(struct conn *conn, const char *sql);
/* Copies the database, without its free space, to a file that is empty.  The caller syncs it. */
enum err conn_copy_into(struct conn *conn, const char *path);
bool conn_in_transaction(const struct conn *conn);

enum err conn_setting_get(struct conn *conn, const char *name, int64_t missing, int64_t *ret_value);
enum err conn_setting_set(struct conn *conn, const char *name, int64_t value);

/* Stores a lease, or deletes it if ttl_seconds is 0. */
enum err conn_lease_write(struct conn *conn, int64_t id, int64_t ttl_seconds);

/* Grows conn->scratch to at least `bytes`.  Returns false if there is not enough memory. */
bool conn_scratch_reserve(struct conn *conn, size_t bytes);

/* What SQLite's result code is in our table; logs it when it is a fault. */
enum err conn_error(struct conn *conn, int code, const char *doing);

/* --- rows ------------------------------------------------------------------------------------ */

enum err conn_row_insert(struct conn *conn, const struct row *row);

/* The same inside a transaction, and cheaper: small rows wait until ROWS_AT_ONCE go in together, or
 * until any other statement is asked for; so long their bytes must stay.  Where that fails every
 * statement does, COMMIT too, until conn_rows_forget(), which is due before a ROLLBACK. */
enum err conn_row_queue(struct conn *conn, const struct row *row);
enum err conn_rows_flush(struct conn *conn);
void conn_rows_forget(struct conn *conn);

/* The row a scan (ROW_AT, ROW_SCAN, HEADER_SCAN) stands on, checksums verified.  Slices live until
 * the statement moves. */
enum err conn_row_read(struct conn *conn, sqlite3_stmt *stmt, bool with_value, struct row *ret_row);

/* A row in full (value.data is NULL without with_value), everything copied into the arena; DAMAGED
 * when it is not there. */
enum err conn_row_at(struct conn *conn, int64_t number, bool with_value, struct arena *arena,
		     struct row *ret_row);

/* The value of a row into `room`, which has value_bytes bytes; DAMAGED when the row is not there,
 * has another size or fails its checksum. */
enum err conn_value_read(struct conn *conn, int64_t row, size_t value_bytes, uint8_t *room);

/* Many values one after the other into room, in one read transaction that is closed again; opens
 * no transaction when one is open already. */
struct value_wish {
	int64_t row;
	size_t value_bytes;
};
enum err conn_values_read(struct conn *conn, const struct value_wish *wishes, size_t count,
			  uint8_t *room);

#endif
