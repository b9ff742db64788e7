/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/snapshot/intake.h"

#include "shim/auth/users.h"
#include "shim/snapshot/records.h"
#include "shim/store/files/new_data.h"
#include "shim/store/load.h"
#include "shim/store/read/walk.h"

#define TEXT_OF(number) #number
#define TEXT(number) TEXT_OF(number)

/* Keys come in their own order and are stored in that of revisions: pages are found again here. */
#define CACHE_PRAGMA "PRAGMA cache_size=-32000"

/* For what was a fault and has no words yet. */
static enum err explain(const struct new_data *data, enum err e, char *problem)
{
	if (!e || problem[0])
		return e;
	if (e == ERR_NO_SPACE)
		return problem_say(problem, ERR_STORAGE,
				   "cannot write to %s: the disk is full. Free some space, or "
				   "choose a directory on another disk",
				   data->data_dir);
	return problem_say(problem, e,
			   "cannot write to %s: %s. Check the disk and the messages above",
			   data->data_dir, err_text(e));
}

enum err intake_open(struct new_data *data, const char *data_dir, char problem[STORE_PROBLEM_BYTES])
{
	enum err e;

	problem[0] = 0;
	e = new_data_open(data, data_dir, problem);
	if (!e)
		e = conn_exec(&data->file.conn, CACHE_PRAGMA);
	if (e && !problem[0])
		problem_say(problem, e,
			    "cannot write to %s: %s. Check the disk and the messages above",
			    data_dir, err_text(e));
	if (e)
		new_data_fini(data);
	return e;
}

/* --- in --------------------------------------------------------------------------------------- */

/* The next free row of a revision: a transaction may have written many keys. */
static enum err row_number(struct conn *conn, int64_t revision, int64_t *ret_number)
{
	sqlite3_stmt *stmt = conn_stmt(conn, STMT_ROW_NEWEST);
	int64_t newest = 0;
	enum err e;

	if (!stmt)
		return ERR_STORAGE;
	sqlite3_bind_int64(stmt, 1, ROW_OF(revision, 0));
	sqlite3_bind_int64(stmt, 2, ROW_OF(revision, REV_SUB_MAX));
	e = conn_number(conn, stmt, 0, &newest);
	if (!e)
		*ret_number = newest ? newest + 1 : ROW_OF(revision, 0);
	return e;
}

static bool is_sound(const struct kv *kv)
{
	return kv->key.size && kv->mod_revision > 0 && kv->mod_revision <= REV_MAIN_MAX &&
	       kv->create_revision > 0 && kv->create_revision <= kv->mod_revision &&
	       kv->version > 0 && kv->value.size <= UINT32_MAX - ROW_VALUE_CRC_BYTES;
}

enum err intake_key(struct new_data *data, const struct kv *kv, char problem[STORE_PROBLEM_BYTES])
{
	struct conn *conn = &data->file.conn;
	struct row row = records_row(kv, 0, 0);
	enum err e;

	if (!is_sound(kv))
		return problem_say(problem, ERR_DAMAGED,
				   "the source is corrupt: key %.*s has invalid metadata "
				   "(create revision %lld, mod revision %lld, version %lld)",
				   kv->key.size < 200 ? (int)kv->key.size : 200,
				   kv->key.size ? (const char *)kv->key.data : "",
				   (long long)kv->create_revision, (long long)kv->mod_revision,
				   (long long)kv->version);
	e = row_number(conn, kv->mod_revision, &row.rev);
	if (!e)
		e = conn_row_insert(conn, &row);
	return explain(data, e, problem);
}

enum err intake_lease(struct new_data *data, int64_t id, int64_t ttl_seconds,
		      char problem[STORE_PROBLEM_BYTES])
{
	if (!load_lease_is_sound(id, ttl_seconds))
		return problem_say(problem, ERR_DAMAGED,
				   "the source is corrupt: lease %llx has an invalid TTL of %lld s",
				   (long long)id, (long long)ttl_seconds);
	return explain(data, records_set_lease(&data->file.conn, id, ttl_seconds), problem);
}

enum err intake_settle_leases(struct new_data *data, bool used_only, int64_t *ret_leases,
			      char problem[STORE_PROBLEM_BYTES])
{
	struct conn *conn = &data->file.conn;
	sqlite3_stmt *stmt = NULL;
	enum err e =
		conn_exec(conn, "INSERT INTO leases(id, ttl) SELECT DISTINCT lease, " TEXT(
					LEASE_TTL_SECONDS_MIN) " FROM log"
							       " WHERE lease != 0 AND lease NOT IN"
							       " (SELECT id FROM leases)");

	if (!e && used_only)
		e = conn_exec(conn, "DELETE FROM leases WHERE id NOT IN (SELECT lease FROM log)");
	if (!e && sqlite3_prepare_v2(conn->db, "SELECT count(*) FROM leases", -1, &stmt, NULL))
		e = conn_error(conn, sqlite3_errcode(conn->db), "counting leases");
	if (!e)
		e = conn_number(conn, stmt, 0, ret_leases);
	sqlite3_finalize(stmt);
	return explain(data, e, problem);
}

enum err intake_users(struct new_data *data, struct bytes record, char problem[STORE_PROBLEM_BYTES])
{
	enum err e = records_set_state(&data->file.conn, BYTES_LITERAL(USERS_RECORD), record);

	return explain(data, e, problem);
}

/* --- and back --------------------------------------------------------------------------------- */

struct reading {
	intake_fn *fn;
	void *context;
};

static enum err on_row(void *context, struct conn *conn, sqlite3_stmt *stmt, const struct row *row)
{
	const struct reading *reading = context;
	struct row full;
	struct kv kv;
	enum err e = conn_row_read(conn, stmt, true, &full);

	(void)row;
	if (e)
		return e;
	kv = records_kv(&full);
	reading->fn(reading->context, &kv);
	return ERR_OK;
}

enum err intake_read_back(struct new_data *data, intake_fn *fn, void *context,
			  char problem[STORE_PROBLEM_BYTES])
{
	struct reading reading = {.fn = fn, .context = context};

	return explain(data, walk_rows(&data->file.conn, INT64_MAX, on_row, &reading), problem);
}

enum err intake_finish(struct new_data *data, int64_t source_revision, int64_t bump,
		       int64_t *ret_head, char problem[STORE_PROBLEM_BYTES])
{
	int64_t head = 0;
	enum err e = new_data_head(source_revision, bump, &head, problem);

	if (!e)
		e = new_data_finish(data, head, head);
	if (!e)
		*ret_head = head;
	return explain(data, e, problem);
}
