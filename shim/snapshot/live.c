/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/snapshot/live.h"

#include "shim/base/buffer.h"
#include "shim/snapshot/records.h"
#include "shim/snapshot/shell.h"
#include "shim/store/db/schema.h"
#include "shim/store/read/walk.h"

#include <stdlib.h>

struct live {
	struct shell shell;
	struct buffer value; /* room for that of live_get() */
};

static enum err explain(const struct live *live, enum err e, char *problem)
{
	if (!e || problem[0])
		return e;
	return problem_say(problem, e, "cannot read %s: %s. Run `kedge check` for details",
			   live->shell.store.db_path, err_text(e));
}

enum err live_open(const char *data_dir, struct live **ret_live, char problem[STORE_PROBLEM_BYTES])
{
	struct live *live = calloc(1, sizeof(*live));
	enum err e;

	if (!live)
		return problem_say(problem, fault(ERR_NOMEM, "a reader"), "out of memory");
	live->value = BUFFER_INIT(SIZE_MAX / 2);
	e = shell_open(&live->shell, data_dir, problem);
	if (e && !problem[0])
		problem_say(problem, e, "cannot read %s: %s. See the messages above", data_dir,
			    err_text(e));
	if (e)
		free(live);
	else
		*ret_live = live;
	return e;
}

void live_close(struct live *live)
{
	if (live) {
		shell_close(&live->shell);
		buffer_fini(&live->value);
	}
	free(live);
}

int64_t live_revision(const struct live *live)
{
	return live->shell.store.head;
}

int64_t live_count(const struct live *live)
{
	return index_key_count(live->shell.store.index);
}

int64_t live_restored(const struct live *live)
{
	return store_restored(&live->shell.store);
}

static enum err find_written(struct conn *conn, int64_t revision, bool *ret_written)
{
	sqlite3_stmt *stmt = conn_stmt(conn, STMT_HEADER_SCAN);
	bool found = false;
	struct row row;
	enum err e;

	if (!stmt)
		return ERR_STORAGE;
	sqlite3_bind_int64(stmt, 1, ROW_OF(revision + 1, 0));
	sqlite3_bind_int64(stmt, 2, INT64_MAX);
	*ret_written = false;
	while (!(e = conn_step(conn, stmt, &found)) && found && !*ret_written) {
		e = conn_row_read(conn, stmt, false, &row);
		if (e)
			break;
		*ret_written = !(row.flags & ROW_TOMBSTONE);
	}
	sqlite3_reset(stmt);
	return e;
}

/* What the shell sees is of one moment: a connection beside it sees what came later. */
enum err live_written(const struct live *live, bool *ret_written, char problem[STORE_PROBLEM_BYTES])
{
	struct conn conn;
	enum err e = conn_open(&conn, live->shell.store.db_path, CONN_READ, false);

	if (!e) {
		e = find_written(&conn, live->shell.store.head, ret_written);
		conn_close(&conn);
	}
	return explain(live, e, problem);
}

/* --- keys ------------------------------------------------------------------------------------- */

struct walking {
	struct live *live;
	live_key_fn *fn;
	void *context;
	char *problem;
};

static enum err on_row(void *context, struct conn *conn, sqlite3_stmt *stmt, const struct row *row)
{
	const struct walking *walking = context;
	struct version room;
	const struct version *newest =
		index_get(walking->live->shell.store.index, row->key, REV_MAIN_MAX, &room);
	struct row full;
	struct kv kv;
	enum err e;

	if (!newest || newest->row != row->rev || newest->tombstone)
		return ERR_OK;
	e = conn_row_read(conn, stmt, true, &full);
	if (e)
		return e;
	kv = records_kv(&full);
	return walking->fn(walking->context, &kv, walking->problem);
}

enum err live_keys(struct live *live, live_key_fn *fn, void *context,
		   char problem[STORE_PROBLEM_BYTES])
{
	struct walking walking = {live, fn, context, problem};

	return explain(live, walk_rows(&live->shell.conn, INT64_MAX, on_row, &walking), problem);
}

enum err live_get(struct live *live, struct bytes key, struct kv *ret_kv, bool *ret_found,
		  char problem[STORE_PROBLEM_BYTES])
{
	struct version room;
	const struct version *newest = index_get(live->shell.store.index, key, REV_MAIN_MAX, &room);
	enum err e;

	*ret_found = newest && !newest->tombstone;
	if (!*ret_found)
		return ERR_OK;
	if (!buffer_reserve(&live->value, newest->value_bytes))
		return problem_say(problem, fault(ERR_NOMEM, "a value"), "out of memory");
	e = conn_value_read(&live->shell.conn, newest->row, newest->value_bytes,
			    buffer_end(&live->value));
	if (!e)
		*ret_kv = (struct kv){
			.key = key,
			.value = bytes_of(buffer_end(&live->value), newest->value_bytes),
			.create_revision = newest->create_revision,
			.mod_revision = row_main(newest->row),
			.version = newest->version,
			.lease = newest->lease,
		};
	return explain(live, e, problem);
}

/* --- leases ----------------------------------------------------------------------------------- */

enum err live_leases(struct live *live, live_lease_fn *fn, void *context,
		     char problem[STORE_PROBLEM_BYTES])
{
	sqlite3_stmt *stmt = conn_stmt(&live->shell.conn, STMT_LEASE_SCAN);
	bool found = false;
	enum err e = stmt ? ERR_OK : ERR_STORAGE;

	while (!e && !(e = conn_step(&live->shell.conn, stmt, &found)) && found)
		e = fn(context, sqlite3_column_int64(stmt, 0), sqlite3_column_int64(stmt, 1));
	sqlite3_reset(stmt);
	return explain(live, e, problem);
}
