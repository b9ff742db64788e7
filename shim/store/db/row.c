/* SPDX-License-Identifier: Apache-2.0 */
/* row.c - reads rows and values of the log, and verifies their checksums (row_format.h). */
#include "shim/store/db/conn.h"

#include "shim/store/db/lost_value.h"
#include "shim/store/db/stored_value.h"

#include <assert.h>
#include <limits.h>
#include <stdatomic.h>

#define PIECE_BYTES (64 * KIB) /* of a value, in one read */

/* The columns of the scans in sql.h. */
enum {
	COLUMN_REV,
	COLUMN_KEY,
	COLUMN_CREATE_REV,
	COLUMN_VERSION,
	COLUMN_LEASE,
	COLUMN_FLAGS,
	COLUMN_CRC,
	COLUMN_META,
	COLUMN_VALUE_BYTES,
	COLUMN_VALUE,
};

static uint32_t load_crc(const uint8_t *from)
{
	assert(from);
	return (uint32_t)from[0] | (uint32_t)from[1] << 8 | (uint32_t)from[2] << 16 |
	       (uint32_t)from[3] << 24;
}

static enum err damaged(int64_t rev)
{
	return fault(ERR_DAMAGED,
		     "the row of revision %lld.%lld has a checksum mismatch. Run `kedge check` to "
		     "find all corruption, then try `kedge repair --from SNAPSHOT`",
		     (long long)(rev >> REV_SUB_BITS), (long long)(rev & REV_SUB_MAX));
}

static struct bytes column_bytes(sqlite3_stmt *stmt, int column)
{
	const void *data = sqlite3_column_blob(stmt, column);

	return bytes_of(data, (size_t)sqlite3_column_bytes(stmt, column));
}

enum err conn_row_read(struct conn *conn, sqlite3_stmt *stmt, bool with_value, struct row *ret_row)
{
	int64_t stored_bytes = sqlite3_column_int64(stmt, COLUMN_VALUE_BYTES);
	struct row row = {
		.rev = sqlite3_column_int64(stmt, COLUMN_REV),
		.key = column_bytes(stmt, COLUMN_KEY),
		.create_revision = sqlite3_column_int64(stmt, COLUMN_CREATE_REV),
		.version = sqlite3_column_int64(stmt, COLUMN_VERSION),
		.lease = sqlite3_column_int64(stmt, COLUMN_LEASE),
		.flags = (unsigned)sqlite3_column_int64(stmt, COLUMN_FLAGS),
		.meta = column_bytes(stmt, COLUMN_META),
	};

	(void)conn;
	if (!(row.flags & ROW_TOMBSTONE)) {
		if (stored_bytes < ROW_VALUE_CRC_BYTES)
			return damaged(row.rev);
		row.value.size = (size_t)stored_bytes - ROW_VALUE_CRC_BYTES;
	}
	if ((int32_t)row_header_crc(&row) != sqlite3_column_int64(stmt, COLUMN_CRC))
		return damaged(row.rev);
	if (with_value && !(row.flags & ROW_TOMBSTONE)) {
		row.value.data = sqlite3_column_blob(stmt, COLUMN_VALUE);
		if (!row.value.data)
			return damaged(row.rev);
		if (load_crc(row.value.data + row.value.size) !=
		    row_value_crc(row.rev, row.value)) {
			lost_value_report(&row, row_is_placeholder(
							row.rev, column_bytes(stmt, COLUMN_VALUE)));
			return ERR_DAMAGED;
		}
	}
	*ret_row = row;
	return ERR_OK;
}

static bool copy_row(struct arena *arena, const struct row *row, struct row *copy)
{
	*copy = *row;
	if (row->value.data && !arena_copy(arena, row->value, &copy->value))
		return false;
	return arena_copy(arena, row->key, &copy->key) && arena_copy(arena, row->meta, &copy->meta);
}

enum err conn_row_at(struct conn *conn, int64_t number, bool with_value, struct arena *arena,
		     struct row *ret_row)
{
	sqlite3_stmt *stmt = conn_stmt(conn, STMT_ROW_AT);
	bool found = false;
	struct row row, copy;
	enum err e;

	if (!stmt)
		return conn->unprepared;
	sqlite3_bind_int64(stmt, 1, number);
	e = conn_step(conn, stmt, &found);
	if (!e && !found)
		e = fault(ERR_DAMAGED, "row %lld is missing", (long long)number);
	if (!e)
		e = conn_row_read(conn, stmt, with_value, &row);
	if (!e && !copy_row(arena, &row, &copy))
		e = fault(ERR_NOMEM, "a row of %zu bytes", row.value.size + row.meta.size);
	conn_done(conn, stmt);
	if (!e)
		*ret_row = copy;
	return e;
}

/* Reads the whole row of a value that failed its checksum, so that the fault names the key. */
static enum err damaged_value(struct conn *conn, int64_t number)
{
	struct arena arena;
	struct row row;
	enum err e;

	arena_init(&arena, SIZE_MAX); /* bounded by one row */
	e = conn_row_at(conn, number, true, &arena, &row);
	arena_fini(&arena);
	return e == ERR_DAMAGED ? e : damaged(number);
}

static bool cached(struct conn *conn, int64_t row, size_t value_bytes, uint8_t *room)
{
	if (conn->values && value_bytes && value_cache_get(conn->values, row, value_bytes, room))
		return true;
	return conn->uncommitted.read &&
	       conn->uncommitted.read(conn->uncommitted.context, row, value_bytes, room);
}

static void keep(struct conn *conn, int64_t row, size_t value_bytes, const uint8_t *value)
{
	if (conn->values && conn->keeps_values)
		value_cache_put(conn->values, row, bytes_of(value, value_bytes));
}

enum err stored_value_open(struct conn *conn, int64_t row, struct bytes *ret_stored)
{
	sqlite3_stmt *stmt = conn_stmt(conn, STMT_VALUE_AT);
	bool found = false;
	enum err e;

	*ret_stored = bytes_of(NULL, 0);
	if (!stmt)
		return conn->unprepared;
	sqlite3_bind_int64(stmt, 1, row);
	e = conn_step(conn, stmt, &found);
	if (!e && found)
		*ret_stored = column_bytes(stmt, 0);
	return e;
}

void stored_value_close(struct conn *conn)
{
	if (!conn->gate || conn->is_inside) /* Otherwise the statement was never handed out. */
		conn_done(conn, conn->stmt[STMT_VALUE_AT]);
}

static enum err stored_value(struct conn *conn, int64_t row, size_t value_bytes, uint8_t *room)
{
	struct bytes stored;
	enum err e = stored_value_open(conn, row, &stored);

	if (!e) {
		if (stored.size != value_bytes + ROW_VALUE_CRC_BYTES ||
		    load_crc(stored.data + value_bytes) !=
			    row_value_crc(row, bytes_of(stored.data, value_bytes)))
			e = damaged_value(conn, row);
		else if (value_bytes)
			memcpy(room, stored.data, value_bytes);
	}
	stored_value_close(conn);
	return e;
}

enum err conn_value_read(struct conn *conn, int64_t row, size_t value_bytes, uint8_t *room)
{
	enum err e;

	if (cached(conn, row, value_bytes, room))
		return ERR_OK;
	e = stored_value(conn, row, value_bytes, room);
	if (!e)
		keep(conn, row, value_bytes, room);
	return e;
}

/* Only the last piece passes through the scratch buffer, because the checksum follows it. */
static int blob_copy(struct conn *conn, sqlite3_blob *blob, size_t bytes, uint8_t *room,
		     uint32_t *ret_crc)
{
	size_t done = 0;
	int code;

	for (; bytes - done > PIECE_BYTES; done += PIECE_BYTES) {
		code = sqlite3_blob_read(blob, room + done, PIECE_BYTES, (int)done);
		if (code != SQLITE_OK)
			return code;
		/* The next pages then reuse memory that is still in the processor's cache. */
		if (conn->keeps_values) /* the writer needs its pages */
			sqlite3_db_release_memory(conn->db);
	}
	bytes -= done;
	if (!conn_scratch_reserve(conn, bytes + ROW_VALUE_CRC_BYTES))
		return SQLITE_NOMEM;
	code = sqlite3_blob_read(blob, conn->scratch, (int)bytes + ROW_VALUE_CRC_BYTES, (int)done);
	if (code != SQLITE_OK)
		return code;
	if (bytes)
		memcpy(room + done, conn->scratch, bytes);
	*ret_crc = load_crc(conn->scratch + bytes);
	return SQLITE_OK;
}

/* Moves *blob (opened here at the first call) to the row and reads it: twice as fast as a
 * statement, but opening costs as much as several rows. */
static enum err blob_read(struct conn *conn, sqlite3_blob **blob, const struct value_wish *wish,
			  uint8_t *room)
{
	size_t stored_bytes = wish->value_bytes + ROW_VALUE_CRC_BYTES;
	enum err e = conn_rows_flush(conn);
	uint32_t crc = 0;
	int code;

	assert(conn_in_transaction(conn)); /* so the connection is not suspended */
	if (e)
		return e;
	code = *blob ? sqlite3_blob_reopen(*blob, wish->row)
		     : sqlite3_blob_open(conn->db, "main", "log", "value", wish->row, 0, blob);
	if (code == SQLITE_ERROR) /* no such row, or a NULL in it */
		return damaged(wish->row);
	if (code != SQLITE_OK)
		return conn_error(conn, code, "reading a value");
	if (stored_bytes > INT_MAX || sqlite3_blob_bytes(*blob) != (int)stored_bytes)
		return damaged_value(conn, wish->row);
	code = blob_copy(conn, *blob, wish->value_bytes, room, &crc);
	if (code != SQLITE_OK)
		return conn_error(conn, code, "reading a value");
	if (crc != row_value_crc(wish->row, bytes_of(room, wish->value_bytes)))
		return damaged_value(conn, wish->row);
	return ERR_OK;
}

/* One read transaction over several values.  It sees what was on the disk when it began: a row that
 * the light side has given away since is in the next one. */
struct reading {
	struct conn *conn;
	sqlite3_blob *blob;
	bool is_open;	 /* the transaction is ours */
	int64_t settled; /* of the light side, before it began */
};

static enum err reading_end(struct reading *reading)
{
	sqlite3_blob_close(reading->blob);
	reading->blob = NULL;
	if (!reading->is_open || !conn_in_transaction(reading->conn))
		return ERR_OK;
	reading->is_open = false;
	return conn_do(reading->conn, STMT_COMMIT);
}

static enum err reading_reach(struct reading *reading, int64_t row)
{
	const _Atomic int64_t *settled = reading->conn->uncommitted.settled;
	enum err e = ERR_OK;

	if (reading->is_open && settled && row >> REV_SUB_BITS > reading->settled)
		e = reading_end(reading);
	if (e || reading->is_open || conn_in_transaction(reading->conn))
		return e;
	reading->is_open = true;
	if (settled)
		reading->settled = atomic_load_explicit(settled, memory_order_acquire);
	return conn_do(reading->conn, STMT_READ_BEGIN);
}

#define FEW_VALUES 3 /* up to here statements are cheaper than opening a blob handle */
/* A statement copies the value twice.  From this size, that costs more than a blob handle. */
#define LARGE_VALUE_BYTES (128 * KIB)

enum err conn_values_read(struct conn *conn, const struct value_wish *wishes, size_t count,
			  uint8_t *room)
{
	struct reading reading = {.conn = conn};
	enum err e = ERR_OK, end;

	for (size_t i = 0; i < count && !e; room += wishes[i++].value_bytes) {
		bool as_blob = count > FEW_VALUES || wishes[i].value_bytes >= LARGE_VALUE_BYTES;

		if (cached(conn, wishes[i].row, wishes[i].value_bytes, room))
			continue;
		if (count > 1 || as_blob)
			e = reading_reach(&reading, wishes[i].row);
		if (!e && !as_blob)
			e = stored_value(conn, wishes[i].row, wishes[i].value_bytes, room);
		else if (!e)
			e = blob_read(conn, &reading.blob, &wishes[i], room);
		if (!e)
			keep(conn, wishes[i].row, wishes[i].value_bytes, room);
	}
	end = reading_end(&reading);
	return e ? e : end;
}
