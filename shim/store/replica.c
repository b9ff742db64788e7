/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/twin.h"

#include "shim/store/internal.h"
#include "shim/store/sync.h"
#include "shim/store/walk.h"

#include <stdlib.h>

/* --- a moment --------------------------------------------------------------------------------- */

enum err moment_hold(struct store_reader *reader)
{
	int64_t head;
	enum err e = conn_do(&reader->conn, STMT_READ_BEGIN);

	/* SQLite decides what a transaction sees at its first reading. */
	return e ? e : conn_setting_get(&reader->conn, SETTING_HEAD, 1, &head);
}

/* A list that grows, in memory of its own. */
static void *grow(void *list, size_t count, size_t size)
{
	if (count & (count - 1) || (count && count < 64))
		return list;
	return reallocarray(list, count ? 2 * count : 64, size);
}

static enum err read_leases(struct conn *conn, struct moment *moment)
{
	sqlite3_stmt *stmt = conn_stmt(conn, STMT_LEASE_SCAN);
	bool found = false;
	enum err e;

	if (!stmt)
		return ERR_STORAGE;
	while (!(e = conn_step(conn, stmt, &found)) && found) {
		void *list = grow(moment->leases, moment->lease_count, sizeof(*moment->leases));

		if (!list) {
			e = fault(ERR_NOMEM, "a list of %zu leases", moment->lease_count);
			break;
		}
		moment->leases = list;
		moment->leases[moment->lease_count++] = (struct group_lease){
			sqlite3_column_int64(stmt, 0), sqlite3_column_int64(stmt, 1)};
	}
	sqlite3_reset(stmt);
	return e;
}

static bool copy_column(struct arena *arena, sqlite3_stmt *stmt, int index, struct bytes *ret_copy)
{
	const void *data = sqlite3_column_blob(stmt, index);

	return arena_copy(arena, bytes_of(data, (size_t)sqlite3_column_bytes(stmt, index)),
			  ret_copy);
}

static enum err read_states(struct conn *conn, struct moment *moment)
{
	sqlite3_stmt *stmt = conn_stmt(conn, STMT_STATE_SCAN);
	bool found = false;
	enum err e;

	if (!stmt)
		return ERR_STORAGE;
	while (!(e = conn_step(conn, stmt, &found)) && found) {
		void *list = grow(moment->states, moment->state_count, sizeof(*moment->states));
		struct group_state state = {0};

		if (list)
			moment->states = list;
		if (!list || !copy_column(&moment->arena, stmt, 0, &state.name) ||
		    !copy_column(&moment->arena, stmt, 1, &state.value)) {
			e = fault(ERR_NOMEM, "a list of %zu records", moment->state_count);
			break;
		}
		moment->states[moment->state_count++] = state;
	}
	sqlite3_reset(stmt);
	return e;
}

static enum err newest_row(struct conn *conn, int64_t *ret_row)
{
	sqlite3_stmt *stmt = conn_stmt(conn, STMT_ROW_NEWEST);

	if (!stmt)
		return ERR_STORAGE;
	sqlite3_bind_int64(stmt, 1, 0);
	sqlite3_bind_int64(stmt, 2, INT64_MAX);
	return conn_number(conn, stmt, 0, ret_row);
}

static enum err read_numbers(struct conn *conn, struct moment *moment)
{
	int64_t newest = 0;
	enum err e = schema_numbers_read(conn, &moment->numbers);

	if (!e)
		e = newest_row(conn, &newest);
	if (row_main(newest) > moment->numbers.head)
		moment->numbers.head = row_main(newest);
	return e;
}

enum err moment_read(struct store_reader *reader, struct moment *ret_moment)
{
	struct conn *conn = &reader->conn;
	struct moment moment = {.leases = NULL};
	enum err end, e = conn_in_transaction(conn) ? ERR_OK : conn_do(conn, STMT_READ_BEGIN);

	arena_init(&moment.arena, SIZE_MAX);
	if (!e)
		e = read_numbers(conn, &moment);
	if (!e)
		e = read_leases(conn, &moment);
	if (!e)
		e = read_states(conn, &moment);
	end = conn_in_transaction(conn) ? conn_do(conn, STMT_COMMIT) : ERR_OK;
	if (e || end) {
		moment_fini(&moment);
		return e ? e : end;
	}
	*ret_moment = moment;
	return ERR_OK;
}

void moment_fini(struct moment *moment)
{
	free(moment->leases);
	free(moment->states);
	arena_fini(&moment->arena);
	*moment = (struct moment){.leases = NULL};
}

/* --- rows ------------------------------------------------------------------------------------- */

enum err twin_rows(struct store_reader *reader, int64_t *next, int64_t to, twin_row_fn *fn,
		   void *context)
{
	struct conn *conn = &reader->conn;
	sqlite3_stmt *stmt = conn_stmt(conn, STMT_ROW_SCAN);
	size_t bytes = 0;
	bool found = true;
	enum err e = ERR_OK;

	if (!stmt)
		return ERR_STORAGE;
	sqlite3_bind_int64(stmt, 1, *next);
	sqlite3_bind_int64(stmt, 2, ROW_OF(to, REV_SUB_MAX));
	for (int i = 0; i < WALK_SLICE_ROWS && bytes < WALK_SLICE_BYTES && !e; i++) {
		struct row row;

		e = conn_step(conn, stmt, &found);
		if (e || !found)
			break;
		e = conn_row_read(conn, stmt, true, &row);
		if (e)
			break;
		*next = row.rev + 1;
		bytes += row.key.size + row.value.size + row.meta.size;
		e = fn(context, &row);
	}
	sqlite3_reset(stmt);
	if (!found)
		*next = INT64_MAX;
	return e;
}

enum err twin_before_newest(struct store_reader *reader, int64_t *ret_revision)
{
	int64_t head = store_head(reader->store), swept = store_swept(reader->store);
	int64_t marked = 0, before = head - 1;
	enum err e = conn_setting_get(&reader->conn, SETTING_GROUP_HEAD, 0, &marked);

	if (!e && marked == head)
		e = conn_setting_get(&reader->conn, SETTING_GROUP_BEFORE, before, &before);
	if (!e)
		*ret_revision = before > swept ? before : swept;
	return e;
}

/* --- standing still --------------------------------------------------------------------------- */

void store_follow(struct store *store)
{
	pthread_mutex_lock(&store->lease_lock);
	lessor_rest(store->lessor);
	pthread_mutex_unlock(&store->lease_lock);
	value_cache_follow(store->values, true);
}

bool store_is_defragmenting(const struct store *store)
{
	return atomic_load(&store->defragment_from_ns);
}
