/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/wait_mark.h"

#include <endian.h>
#include <stdio.h>

struct bytes wait_mark_encode(struct wait_mark mark, uint8_t room[WAIT_MARK_BYTES])
{
	uint64_t revision = htobe64((uint64_t)mark.revision);

	room[0] = (uint8_t)mark.causes;
	memcpy(room + 1, &revision, sizeof(revision));
	return bytes_of(room, WAIT_MARK_BYTES);
}

struct wait_mark wait_mark_decode(struct bytes value)
{
	uint64_t revision;

	if (value.size < WAIT_MARK_BYTES)
		return (struct wait_mark){0};
	memcpy(&revision, value.data + 1, sizeof(revision));
	return (struct wait_mark){value.data[0], (int64_t)be64toh(revision)};
}

static enum err read_record(struct conn *conn, struct bytes name, bool *ret_found,
			    struct wait_mark *ret_mark)
{
	sqlite3_stmt *stmt = conn_stmt(conn, STMT_STATE_GET);
	struct bytes value = {0};
	bool found = false;
	enum err e;

	if (!stmt)
		return conn->unprepared;
	sqlite3_bind_blob64(stmt, 1, name.data, name.size, SQLITE_STATIC);
	e = conn_step(conn, stmt, &found);
	if (!e && found) {
		value.data = sqlite3_column_blob(stmt, 0);
		value.size = (size_t)sqlite3_column_bytes(stmt, 0);
	}
	if (!e)
		*ret_found = found;
	if (!e && ret_mark)
		*ret_mark = wait_mark_decode(value);
	sqlite3_reset(stmt);
	return e;
}

enum err wait_mark_read(struct conn *conn, struct wait_mark *ret_mark)
{
	bool found;

	return read_record(conn, WAIT_MARK_RECORD, &found, ret_mark);
}

static enum err set_version(struct conn *conn, int wanted)
{
	sqlite3_stmt *stmt = NULL;
	int code = sqlite3_prepare_v2(conn->db, "PRAGMA user_version", -1, &stmt, NULL);
	int64_t version = 0;
	char sql[48];
	enum err e = code == SQLITE_OK ? conn_number(conn, stmt, 0, &version)
				       : conn_error(conn, code, "reading the schema version");

	sqlite3_finalize(stmt);
	if (e || version == wanted)
		return e;
	snprintf(sql, sizeof(sql), "PRAGMA user_version=%d", wanted);
	return conn_exec(conn, sql);
}

enum err wait_mark_set_version(struct conn *conn, bool is_paired)
{
	bool found = false;
	enum err e = read_record(conn, WAIT_MARK_RECORD, &found, NULL);

	if (!e && !found && is_paired)
		e = read_record(conn, STAGED_MERGE_RECORD, &found, NULL);
	return e ? e : set_version(conn, found ? SCHEMA_VERSION_UNFINISHED : SCHEMA_VERSION);
}
