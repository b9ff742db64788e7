/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/load.h"

#include "shim/store/cache_sizes.h"
#include "shim/store/db/examine.h"
#include "shim/store/db/schema.h"
#include "shim/store/files/set_back.h"
#include "shim/store/live_sum.h"

#include <stdio.h>
#include <sys/param.h>

#define SCAN_CACHE_KIB 128

static enum err load_row(struct store *store, const struct row *row)
{
	struct version version = store_row_version(store, row);
	enum err e = index_add(store->index, row->key, &version);

	if (e || version.invisible || !lessor_count(store->lessor))
		return e;
	/* A key hangs on the lease of its newest visible row.  A lease that is gone took its keys
	 * with it, so an unknown one can only be in a row that a later one covers. */
	if (!version.lease || version.tombstone) {
		lessor_detach(store->lessor, row->key);
		return ERR_OK;
	}
	e = lessor_attach(store->lessor, row->key, version.lease);
	if (e == ERR_LEASE_NOT_FOUND) {
		lessor_detach(store->lessor, row->key);
		return ERR_OK;
	}
	return e;
}

bool load_follows(const struct row *row, int64_t before, int64_t compacted)
{
	int64_t floor = compacted > 1 ? compacted : 1; /* a fresh store is at revision 1 */
	int64_t main_revision = row_main(row->rev);

	if (row->rev <= before)
		return false;
	if (main_revision <= compacted)
		return true;
	if (row_main(before) <= floor)
		return row->rev == ROW_OF(floor + 1, 0);
	if (main_revision == row_main(before))
		return row->rev == before + 1;
	return row->rev == ROW_OF(row_main(before) + 1, 0) &&
	       (before & REV_SUB_MAX) >= row->flags >> ROW_BEFORE_SHIFT;
}

bool load_is_whole(int64_t newest, int64_t head, int64_t compacted)
{
	return head <= 1 || head <= compacted || row_main(newest) >= head;
}

bool load_may_be_old_tree(int64_t sum_revision, int64_t newest, int64_t compacted)
{
	return sum_revision < compacted && row_main(newest) < compacted;
}

bool load_lease_is_sound(int64_t id, int64_t ttl_seconds)
{
	return id && ttl_seconds >= 1 && ttl_seconds <= LEASE_TTL_SECONDS_MAX;
}

static enum err check_place(const struct row *row, int64_t before, int64_t compacted)
{
	if (load_follows(row, before, compacted))
		return ERR_OK;
	return fault(ERR_DAMAGED,
		     "log rows are missing or out of order between revisions %lld and %lld",
		     (long long)row_main(before), (long long)row_main(row->rev));
}

static enum err check_newest(struct conn *conn, int64_t newest, int64_t compacted)
{
	int64_t head = 0;
	enum err e = conn_setting_get(conn, SETTING_HEAD, 1, &head);

	if (e || load_is_whole(newest, head, compacted))
		return e;
	return fault(ERR_DAMAGED, "log rows are missing after revision %lld, up to %lld",
		     (long long)row_main(newest), (long long)head);
}

static enum err load_log(struct store *store, struct conn *conn)
{
	sqlite3_stmt *stmt = conn_stmt(conn, STMT_HEADER_SCAN);
	int64_t before = 0, compacted = NEVER_COMPACTED;
	bool found = false;
	struct row row;
	enum err e = conn_setting_get(conn, SETTING_COMPACTED, NEVER_COMPACTED, &compacted);

	if (e)
		return e;
	if (!stmt)
		return ERR_STORAGE;
	sqlite3_bind_int64(stmt, 1, 0);
	sqlite3_bind_int64(stmt, 2, INT64_MAX);
	while (!(e = conn_step(conn, stmt, &found)) && found) {
		e = conn_row_read(conn, stmt, false, &row);
		if (!e)
			e = check_place(&row, before, compacted);
		if (!e)
			e = load_row(store, &row);
		if (e)
			break;
		before = row.rev;
	}
	sqlite3_reset(stmt);
	if (!e)
		e = check_newest(conn, before, compacted);
	if (!e)
		store->newest_row = before;
	return e;
}

/* Without a sum, only the structure of the file can show a dropped write below the compaction, and
 * the first sum would hide the damage.  Pages with a wrong checksum are left to the running server,
 * which can serve the other keys until it repairs them. */
static enum err check_without_sum(const struct store *store, struct conn *conn)
{
	int64_t compacted = 0;
	enum err e = conn_setting_get(conn, SETTING_COMPACTED, 0, &compacted);

	if (e || compacted < 1 || store->is_scratch || !check_finds_stale_page(store->db_path))
		return e;
	return fault(ERR_DAMAGED, "the pages of the database contradict each other. The disk may "
				  "have dropped a write");
}

/* After a clean stop, the stored sum is that of the head, so one pass over the index is enough. */
static enum err load_sum(struct store *store, struct conn *conn)
{
	struct live_sum stored = {0};
	enum err e = live_sum_read(conn, &stored);

	if (!e && !stored.revision)
		e = check_without_sum(store, conn);
	if (e)
		return e;
	if (!live_sum_fits(stored, store->index))
		return fault(ERR_DAMAGED,
			     "log rows up to revision %lld are missing, or are back after their "
			     "removal. The disk may have dropped a write",
			     (long long)stored.revision);
	store->live_sum = stored.revision && stored.revision >= row_main(store->newest_row)
				  ? stored.value
				  : live_sum_of_index(store->index, REV_MAIN_MAX);
	return ERR_OK;
}

static enum err load_lease(struct store *store, int64_t id, int64_t ttl_seconds)
{
	if (!load_lease_is_sound(id, ttl_seconds))
		return fault(ERR_DAMAGED, "lease %lld has an invalid TTL of %lld s", (long long)id,
			     (long long)ttl_seconds);
	return lessor_grant(store->lessor, id, ttl_seconds, 0); /* its time begins later */
}

static enum err load_leases(struct store *store, struct conn *conn)
{
	sqlite3_stmt *stmt = conn_stmt(conn, STMT_LEASE_SCAN);
	bool found = false;
	enum err e;

	if (!stmt)
		return ERR_STORAGE;
	while (!(e = conn_step(conn, stmt, &found)) && found) {
		e = load_lease(store, sqlite3_column_int64(stmt, 0), sqlite3_column_int64(stmt, 1));
		if (e)
			break;
	}
	sqlite3_reset(stmt);
	return e;
}

static enum err set_cache(struct conn *conn, int kib)
{
	char sql[48];

	snprintf(sql, sizeof(sql), "PRAGMA cache_size=-%d", kib);
	return conn_exec(conn, sql);
}

/* No page is needed twice.  Freed ones would leave holes between parts of the index, which stay. */
enum err load_all(struct store *store, struct conn *conn, char problem[STORE_PROBLEM_BYTES])
{
	enum err e = set_cache(conn, SCAN_CACHE_KIB);

	if (!e)
		e = load_leases(store, conn);
	if (!e)
		e = load_log(store, conn);
	if (!e)
		e = load_sum(store, conn);
	if (!e)
		e = set_cache(conn, cache_sizes_for(&store->config).writer_kib);
	if (e == ERR_DAMAGED)
		return problem_say(
			problem, e,
			"cannot load %s: the database is corrupt. `kedge check` shows the details. "
			"If no repair succeeds, restore a snapshot with --replace",
			store->db_path);
	if (e)
		return problem_say(problem, e, "cannot load %s: %s. See the log for details",
				   store->db_path, err_text(e));
	return ERR_OK;
}

enum err load_check_rollback(const struct store *store, struct conn *conn,
			     const struct schema_numbers *numbers)
{
	struct live_sum sum = {0};
	enum err e;

	if (!store->config.recovers_rows ||
	    store->seen.cluster_id != numbers->identity.cluster_id ||
	    !set_back_has_loss(&store->seen, row_main(store->newest_row), numbers))
		return ERR_OK;
	e = live_sum_read(conn, &sum);
	if (e || !load_may_be_old_tree(sum.revision, store->newest_row, numbers->compacted))
		return e;
	return fault(ERR_DAMAGED, "the newest log rows are missing, and older ones may be too");
}

enum err load_head(struct store *store, struct conn *conn, const struct schema_numbers *numbers)
{
	/* The head never goes back, although the newest rows may have been swept. */
	int64_t head = MAX(row_main(store->newest_row), MAX(numbers->head, numbers->compacted));
	struct wait_mark mark = {0};
	enum err e = wait_mark_read(conn, &mark);

	/* An older version replicates the mark without changing its schema version. */
	if (!e)
		e = wait_mark_set_version(conn, store->config.consent.before_commit);
	if (e)
		return e;
	store_publish_head(store, head, mark);
	if (mark.causes)
		client_wait_log(store);
	return ERR_OK;
}

struct index *load_take_index(struct store *store)
{
	struct index *index = store->index;

	store->index = NULL;
	return index;
}
