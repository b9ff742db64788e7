/* SPDX-License-Identifier: Apache-2.0 */
/* state.c - sync's small durable records: written on the writer, read from anywhere. */
#include "shim/store/read/read_deadline.h"
#include "shim/store/write/batch.h"

#include <stdlib.h>

static void bind_blob(sqlite3_stmt *stmt, int index, struct bytes bytes)
{
	/* A NULL pointer would bind NULL, which is not the empty blob. */
	sqlite3_bind_blob64(stmt, index, bytes.size ? (const void *)bytes.data : "", bytes.size,
			    SQLITE_STATIC);
}

static void bind_range(sqlite3_stmt *stmt, struct bytes from, struct bytes end, int64_t limit)
{
	bind_blob(stmt, 1, from);
	sqlite3_bind_int64(stmt, 2, limit);
	if (end.size)
		bind_blob(stmt, 3, end);
}

static struct bytes column(sqlite3_stmt *stmt, int index)
{
	const void *data = sqlite3_column_blob(stmt, index);

	return bytes_of(data, (size_t)sqlite3_column_bytes(stmt, index));
}

/* --- on the writer --------------------------------------------------------------------------- */

static bool is_within(const char *record, struct bytes from, struct bytes end)
{
	return record && bytes_compare(from, bytes_of_string(record)) <= 0 &&
	       (!end.size || bytes_compare(bytes_of_string(record), end) < 0);
}

/* Some of [from, end) are written; an empty end: all from `from` on. */
static void look_for_guarded(struct batch *batch, struct bytes from, struct bytes end)
{
	const struct store_guard *guard = &batch->store->guard;

	if (is_within(guard->record, from, end) || is_within(guard->beside, from, end))
		batch_guarded(batch);
}

static bool is_named(const char *record, struct bytes name)
{
	return record && bytes_equal(name, bytes_of_string(record));
}

static void look_whether_guarded(struct batch *batch, struct bytes name)
{
	const struct store_guard *guard = &batch->store->guard;

	if (is_named(guard->record, name) || is_named(guard->beside, name))
		batch_guarded(batch);
}

/* The mark is recognized by its name, because a follower gets it as an ordinary record. */
static enum err note_wait_mark(struct batch *batch, struct bytes name, struct bytes value)
{
	bool is_paired = batch->store->config.consent.before_commit;

	if (bytes_equal(name, WAIT_MARK_RECORD))
		batch->wait = wait_mark_decode(value);
	else if (!bytes_equal(name, STAGED_MERGE_RECORD))
		return ERR_OK;
	return batch_broken(batch, wait_mark_set_version(batch->conn, is_paired));
}

/* Records a change to a state record for batch_describe().  value: NULL for a delete. */
static enum err note_state(struct batch *batch, struct bytes name, const struct bytes *value)
{
	struct group_state state = {.is_deleted = !value};
	struct group_state *list = batch->states;
	size_t capacity = batch->state_capacity ? 2 * batch->state_capacity : 64;

	if (!batch->store->config.consent.before_commit)
		return ERR_OK;
	if (batch->state_count == batch->state_capacity) {
		list = reallocarray(list, capacity, sizeof(*list));
		if (!list)
			return fault(ERR_NOMEM, "a list of %zu records", capacity);
		batch->states = list;
		batch->state_capacity = capacity;
	}
	if (!arena_copy(&batch->scratch, name, &state.name) ||
	    (value && !arena_copy(&batch->scratch, *value, &state.value)))
		return fault(ERR_NOMEM, "a record of %zu bytes", value ? value->size : 0);
	list[batch->state_count++] = state;
	return ERR_OK;
}

enum err apply_set_state(struct apply *apply, struct bytes name, struct bytes value)
{
	struct batch *batch = apply->batch;
	sqlite3_stmt *stmt;
	enum err e;

	if (name.size > STATE_NAME_BYTES_MAX || value.size > STATE_VALUE_BYTES_MAX)
		return ERR_REQUEST_TOO_LARGE;
	e = batch_savepoint(batch);
	if (e)
		return e;
	look_whether_guarded(batch, name);
	stmt = conn_stmt(batch->conn, STMT_STATE_SET);
	if (stmt) {
		bind_blob(stmt, 1, name);
		bind_blob(stmt, 2, value);
	}
	e = batch_broken(batch, conn_run(batch->conn, stmt));
	if (!e)
		e = note_wait_mark(batch, name, value);
	return e ? e : note_state(batch, name, &value);
}

enum err apply_delete_state(struct apply *apply, struct bytes name)
{
	struct batch *batch = apply->batch;
	sqlite3_stmt *stmt;
	enum err e = batch_savepoint(batch);

	if (e)
		return e;
	look_whether_guarded(batch, name);
	stmt = conn_stmt(batch->conn, STMT_STATE_DELETE);
	if (stmt)
		bind_blob(stmt, 1, name);
	e = batch_broken(batch, conn_run(batch->conn, stmt));
	if (!e)
		e = note_wait_mark(batch, name, bytes_of(NULL, 0));
	return e ? e : note_state(batch, name, NULL);
}

/* Which records go, where somebody is to be told. */
static enum err note_deletes(struct batch *batch, struct bytes from, struct bytes end,
			     int64_t limit)
{
	sqlite3_stmt *stmt;
	bool found = false;
	enum err e = ERR_OK;

	if (!batch->store->config.consent.before_commit)
		return ERR_OK;
	stmt = conn_stmt(batch->conn, end.size ? STMT_STATE_SLICE : STMT_STATE_TAIL);
	if (!stmt)
		return batch->conn->unprepared;
	bind_range(stmt, from, end, limit);
	while (!e && !(e = conn_step(batch->conn, stmt, &found)) && found)
		e = note_state(batch, column(stmt, 0), NULL);
	sqlite3_reset(stmt);
	return e;
}

enum err apply_delete_states(struct apply *apply, struct bytes from, struct bytes end,
			     int64_t limit, int64_t *ret_deleted)
{
	struct batch *batch = apply->batch;
	sqlite3_stmt *stmt;
	enum err e = batch_savepoint(batch);

	if (!e)
		e = note_deletes(batch, from, end, limit);
	if (e)
		return e;
	look_for_guarded(batch, from, end);
	stmt = conn_stmt(batch->conn, end.size ? STMT_STATE_DELETE_SLICE : STMT_STATE_DELETE_TAIL);
	if (stmt)
		bind_range(stmt, from, end, limit);
	e = batch_broken(batch, conn_run(batch->conn, stmt));
	if (!e)
		*ret_deleted = sqlite3_changes64(batch->conn->db);
	return e;
}

/* --- reading --------------------------------------------------------------------------------- */

static enum err get_state(struct conn *conn, struct bytes name, struct arena *arena,
			  bool *ret_found, struct bytes *ret_value)
{
	sqlite3_stmt *stmt = conn_stmt(conn, STMT_STATE_GET);
	struct bytes value = {0};
	bool found = false;
	enum err e;

	if (!stmt)
		return conn->unprepared;
	bind_blob(stmt, 1, name);
	e = conn_step(conn, stmt, &found);
	if (!e && found && !arena_copy(arena, column(stmt, 0), &value))
		e = fault(ERR_NOMEM, "a state record");
	conn_done(conn, stmt);
	if (e)
		return e;
	*ret_found = found;
	*ret_value = value;
	return ERR_OK;
}

enum err apply_get_state(struct apply *apply, struct bytes name, bool *ret_found,
			 struct bytes *ret_value)
{
	return get_state(apply->batch->conn, name, &apply->batch->reads, ret_found, ret_value);
}

enum err store_state_get(struct store_reader *reader, struct bytes name, struct arena *arena,
			 bool *ret_found, struct bytes *ret_value)
{
	return get_state(&reader->conn, name, arena, ret_found, ret_value);
}

/* One slice, copied, so that no transaction is open while the caller looks at it. */
struct state_slice {
	struct arena arena; /* at most STATE_SLICE_BYTES and one record */
	bool is_last;
	size_t count;
	struct {
		struct bytes name;
		struct bytes value;
	} records[STATE_SLICE_ROWS];
};

static enum err read_slice(struct store_reader *reader, struct bytes from, struct bytes end,
			   struct state_slice *slice)
{
	struct read_deadline deadline = read_deadline_begin(reader->store->config.clock);
	struct conn *conn = &reader->conn;
	sqlite3_stmt *stmt = conn_stmt(conn, end.size ? STMT_STATE_SLICE : STMT_STATE_TAIL);
	bool found = true;
	enum err e = ERR_OK;

	slice->count = 0;
	if (!stmt)
		return conn->unprepared;
	bind_range(stmt, from, end, INT64_MAX);
	while (slice->count < STATE_SLICE_ROWS && slice->arena.used_bytes < STATE_SLICE_BYTES) {
		e = conn_step(conn, stmt, &found);
		if (e || !found)
			break;
		if (!arena_copy(&slice->arena, column(stmt, 0),
				&slice->records[slice->count].name) ||
		    !arena_copy(&slice->arena, column(stmt, 1),
				&slice->records[slice->count].value)) {
			e = fault(ERR_NOMEM, "a slice of state records");
			break;
		}
		slice->count++;
		if (read_deadline_has_passed(&deadline))
			break;
	}
	slice->is_last = !found;
	conn_done(conn, stmt);
	return e;
}

/* Shows the slice; ret_next is behind its last name, in `memory`, and has no data at the end. */
static enum err visit_slice(const struct state_slice *slice, struct arena *memory,
			    state_visit_fn *fn, void *context, struct bytes *ret_next)
{
	struct bytes last;
	uint8_t *next;

	*ret_next = bytes_of(NULL, 0);
	for (size_t i = 0; i < slice->count; i++)
		if (!fn(context, slice->records[i].name, slice->records[i].value))
			return ERR_OK;
	if (slice->is_last)
		return ERR_OK;
	last = slice->records[slice->count - 1].name;
	arena_fini(memory);
	next = arena_alloc(memory, last.size + 1);
	if (!next)
		return fault(ERR_NOMEM, "the name of a state record");
	if (last.size)
		memcpy(next, last.data, last.size);
	next[last.size] = 0;
	*ret_next = bytes_of(next, last.size + 1);
	return ERR_OK;
}

enum err store_state_scan(struct store_reader *reader, struct bytes from, struct bytes end,
			  state_visit_fn *fn, void *context)
{
	struct state_slice *slice = calloc(1, sizeof(*slice));
	struct arena memory;
	enum err e;

	if (!slice)
		return fault(ERR_NOMEM, "a slice of state records");
	arena_init(&memory, SIZE_MAX);
	do {
		arena_init(&slice->arena, SIZE_MAX);
		e = read_slice(reader, from, end, slice);
		if (!e)
			e = visit_slice(slice, &memory, fn, context, &from);
		arena_fini(&slice->arena);
	} while (!e && from.data);
	arena_fini(&memory);
	free(slice);
	return e;
}
