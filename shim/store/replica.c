/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/replica.h"

#include "shim/base/grow.h"
#include "shim/store/internal.h"
#include "shim/store/read/walk.h"
#include "shim/store/sync.h"
#include "shim/store/write/deferred.h"

#include <stdlib.h>

/* --- leases and settings ---------------------------------------------------------------------- */

enum err replica_state_hold(struct store_reader *reader)
{
	int64_t head;
	enum err e = conn_do(&reader->conn, STMT_READ_BEGIN);

	/* SQLite fixes a transaction's snapshot at its first read. */
	return e ? e : conn_setting_get(&reader->conn, SETTING_HEAD, 1, &head);
}

enum err replica_state_release(struct store_reader *reader)
{
	return conn_in_transaction(&reader->conn) ? conn_do(&reader->conn, STMT_COMMIT) : ERR_OK;
}

static enum err read_leases(struct conn *conn, struct replica_state *replica)
{
	sqlite3_stmt *stmt = conn_stmt(conn, STMT_LEASE_SCAN);
	size_t capacity = 0;
	bool found = false;
	enum err e;

	if (!stmt)
		return ERR_STORAGE;
	while (!(e = conn_step(conn, stmt, &found)) && found) {
		if (replica->lease_count == capacity &&
		    !grow_on_heap(&replica->leases, &capacity, 64, sizeof(*replica->leases))) {
			e = fault(ERR_NOMEM, "a list of %zu leases", replica->lease_count);
			break;
		}
		replica->leases[replica->lease_count++] = (struct group_lease){
			sqlite3_column_int64(stmt, 0), sqlite3_column_int64(stmt, 1)};
	}
	conn_done(conn, stmt);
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

static enum err read_numbers(struct conn *conn, struct replica_state *replica)
{
	int64_t newest = 0;
	enum err e = schema_numbers_read(conn, &replica->numbers);

	if (!e)
		e = live_sum_read(conn, &replica->sum);
	if (!e)
		e = newest_row(conn, &newest);
	if (row_main(newest) > replica->numbers.head)
		replica->numbers.head = row_main(newest);
	return e;
}

/* Keeps the list sorted by ID.  The list has room for one more lease. */
static void change_lease(struct replica_state *replica, struct group_lease change)
{
	struct group_lease *leases = replica->leases;
	size_t count = 0;

	for (size_t i = 0; i < replica->lease_count; i++)
		if (leases[i].id != change.id)
			leases[count++] = leases[i];
	replica->lease_count = count;
	if (!change.ttl_seconds)
		return;
	for (; count && leases[count - 1].id > change.id; count--)
		leases[count] = leases[count - 1];
	leases[count] = change;
	replica->lease_count++;
}

static enum err change_leases(struct replica_state *replica, const struct group_lease *changes,
			      size_t count)
{
	struct group_lease *leases =
		reallocarray(replica->leases, replica->lease_count + count, sizeof(*leases));

	if (!leases)
		return fault(ERR_NOMEM, "a list of %zu leases", replica->lease_count);
	replica->leases = leases;
	for (size_t i = 0; i < count; i++)
		change_lease(replica, changes[i]);
	return ERR_OK;
}

enum err replica_state_read(struct store_reader *reader, struct replica_state *ret_replica)
{
	struct conn *conn = &reader->conn;
	struct replica_state replica = {.leases = NULL};
	bool is_held = conn_in_transaction(conn);
	struct deferred *deferred = is_held ? NULL : reader->store->light;
	struct group_lease changes[DEFERRED_LEASES_MAX];
	/* The changes are read first, because a commit may move them to the disk at any time. */
	size_t change_count = deferred ? deferred_leases(deferred, changes) : 0;
	enum err end, e = is_held ? ERR_OK : conn_do(conn, STMT_READ_BEGIN);

	if (!e)
		e = read_numbers(conn, &replica);
	if (!e)
		e = read_leases(conn, &replica);
	if (!e && change_count)
		e = change_leases(&replica, changes, change_count);
	end = is_held ? ERR_OK : replica_state_release(reader);
	if (e || end) {
		replica_state_fini(&replica);
		return e ? e : end;
	}
	*ret_replica = replica;
	return ERR_OK;
}

void replica_state_fini(struct replica_state *replica)
{
	free(replica->leases);
	*replica = (struct replica_state){.leases = NULL};
}

/* --- rows ------------------------------------------------------------------------------------- */

enum err replica_use_small_cache(struct store_reader *reader)
{
	return conn_exec(&reader->conn, "PRAGMA cache_size=-64"); /* in KiB */
}

struct row_visitor {
	replica_row_fn *fn;
	void *context;
	bool with_values;
};

static enum err visit_rows(struct store_reader *reader, int64_t *next, int64_t to,
			   struct row_visitor visitor)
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
		e = conn_row_read(conn, stmt, visitor.with_values, &row);
		if (e)
			break;
		*next = row.rev + 1;
		bytes += row.key.size + row.value.size + row.meta.size;
		e = visitor.fn(visitor.context, &row);
	}
	conn_done(conn, stmt);
	if (!found)
		*next = INT64_MAX;
	return e;
}

enum err replica_rows(struct store_reader *reader, int64_t *next, int64_t to, replica_row_fn *fn,
		      void *context)
{
	return visit_rows(reader, next, to, (struct row_visitor){fn, context, true});
}

enum err replica_row_headers(struct store_reader *reader, int64_t *next, int64_t to,
			     replica_row_fn *fn, void *context)
{
	return visit_rows(reader, next, to, (struct row_visitor){fn, context, false});
}

enum err replica_before_newest(struct store_reader *reader, int64_t *ret_revision)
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

/* --- deferred writes -------------------------------------------------------------------------- */

bool store_defers(const struct store *store)
{
	return store->config.light;
}

int64_t store_required(const struct store *store)
{
	return store->light ? atomic_load(&store->light->required) : store_head(store);
}

int64_t store_lost_until(const struct store *store)
{
	return atomic_load(&store->lost_until);
}

void store_forget_lost(struct store *store)
{
	atomic_store(&store->lost_until, 0);
}

/* --- follower mode ---------------------------------------------------------------------------- */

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
