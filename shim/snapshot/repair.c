/* SPDX-License-Identifier: Apache-2.0 */
/* repair.c - damaged rows are replaced from a snapshot (see check.h).
 *
 * Only where nothing but rows is damaged: which rows a page of broken structure had nobody knows,
 * and settings and leases of a snapshot are of another time.  There a restore is the answer. */
#include "shim/snapshot/check.h"
#include "shim/snapshot/etcd_snapshot.h"
#include "shim/store/db/examine.h"
#include "shim/store/db/wal.h"
#include "shim/store/files/adopt.h"
#include "shim/store/files/backup.h"
#include "shim/store/files/datadir.h"
#include "shim/store/files/set_aside.h"
#include "shim/store/internal.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#define SMALL "the metadata (settings or leases)"
#define MEND_RESTORE "restore a snapshot into a new --data-dir"

struct repair {
	struct examined examined; /* reads damaged rows, too */
	struct conn sound;	  /* reads nothing damaged: for what stands beside the log */
	struct conn snapshot;
	struct etcd_snapshot *etcd; /* in its place, where the snapshot has etcd's format */
	struct pages_noted noted;   /* of the snapshot, which another program may have written to */
	struct fresh_file target;
	char *db_path;
	char *problem;
	int lock_fd;
	bool is_dry_run;
};

/* --- rows ------------------------------------------------------------------------------------- */

/* What a snapshot of kedge's own format has is sound. */
static enum err replace_own(struct repair *repair, int64_t number, bool *ret_found)
{
	struct conn *conn = &repair->snapshot;
	sqlite3_stmt *stmt = conn_stmt(conn, STMT_ROW_AT);
	struct row row;
	enum err e;

	if (!stmt)
		return ERR_STORAGE;
	sqlite3_bind_int64(stmt, 1, number);
	e = conn_step(conn, stmt, ret_found);
	if (!e && *ret_found)
		e = conn_row_read(conn, stmt, true, &row);
	if (!e && *ret_found)
		e = conn_row_insert(&repair->target.conn, &row);
	sqlite3_reset(stmt);
	return e;
}

static enum err replace_etcd(struct repair *repair, int64_t number, bool *ret_found)
{
	struct row row;
	enum err e = etcd_snapshot_row(repair->etcd, number, &row, repair->problem);

	*ret_found = !e && row.rev;
	return *ret_found ? conn_row_insert(&repair->target.conn, &row) : e;
}

/* The row of the same number in the snapshot. */
static enum err replace(struct repair *repair, int64_t number)
{
	struct check_report *report = repair->examined.report;
	bool found = false;
	enum err e = repair->etcd ? replace_etcd(repair, number, &found)
				  : replace_own(repair, number, &found);

	if (!e && found)
		report->rows_repaired++;
	if (!e && !found)
		check_found(report, "log: revision %lld.%lld is corrupt and is not in the snapshot",
			    (long long)(number >> REV_SUB_BITS), (long long)(number & REV_SUB_MAX));
	return e;
}

static enum err copy_row(void *context, const struct row *row, bool sound)
{
	struct repair *repair = context;

	repair->examined.report->rows++;
	if (sound)
		return conn_row_insert(&repair->target.conn, row);
	repair->examined.report->rows_damaged++;
	return replace(repair, row->rev);
}

/* --- what stands beside them ------------------------------------------------------------------ */

/* A member of a pair must know where its newest group of writes begins
 * (replica_before_newest()). */
static enum err copy_newest_group(struct repair *repair)
{
	static const char *const names[] = {SETTING_GROUP_HEAD, SETTING_GROUP_BEFORE};
	enum err e = ERR_OK;

	for (size_t i = 0; i < sizeof(names) / sizeof(*names) && !e; i++) {
		int64_t value = 0;

		e = conn_setting_get(&repair->sound, names[i], 0, &value);
		if (!e && value)
			e = conn_setting_set(&repair->target.conn, names[i], value);
	}
	return e;
}

static enum err copy_small(struct repair *repair)
{
	struct conn *target = &repair->target.conn;
	struct contents contents = {0};
	struct schema_numbers numbers;
	enum err e = schema_numbers_read(&repair->sound, &numbers);

	if (!e)
		e = fresh_open(&repair->target, repair->db_path, &numbers.identity);
	if (!e)
		e = contents_small(&contents, &repair->sound, target);
	if (!e)
		e = backup_alarms(target, numbers.alarms);
	if (!e)
		e = conn_setting_set(target, SETTING_HEAD, numbers.head);
	if (!e && numbers.restored)
		e = conn_setting_set(target, SETTING_RESTORED, numbers.restored);
	if (!e && numbers.rolls_back)
		e = conn_setting_set(target, SETTING_ROLLBACK, numbers.rolls_back);
	if (!e && numbers.moved)
		e = conn_setting_set(target, SETTING_MOVED, numbers.moved);
	if (!e && numbers.light) /* clients may have seen more than is on the disk */
		e = conn_setting_set(target, SETTING_LIGHT, numbers.light);
	if (!e && numbers.compacted != NEVER_COMPACTED)
		e = conn_setting_set(target, SETTING_COMPACTED, numbers.compacted);
	if (!e && numbers.swept != NEVER_COMPACTED)
		e = conn_setting_set(target, SETTING_SWEPT, numbers.swept);
	if (!e && numbers.sweeping != SWEEPING_UNKNOWN)
		e = conn_setting_set(target, SETTING_SWEEPING, numbers.sweeping);
	return e ? e : copy_newest_group(repair);
}

/* --- the order of things ---------------------------------------------------------------------- */

static enum err not_by_rows(struct repair *repair, const char *what)
{
	return problem_say(repair->problem, ERR_DAMAGED,
			   "cannot repair %s: %s is corrupt, and repair replaces only key-value "
			   "rows. To recover, " MEND_RESTORE,
			   repair->db_path, what);
}

/* Folds the WAL, so that the database file alone is all there is.  What is left of it would lie
 * over the new file, and a reader can hold it. */
static enum err fold_all(struct repair *repair)
{
	int code = sqlite3_wal_checkpoint_v2(repair->sound.db, NULL, SQLITE_CHECKPOINT_TRUNCATE,
					     NULL, NULL);

	if ((code & 0xff) == SQLITE_BUSY)
		return problem_say(
			repair->problem, ERR_STORAGE,
			"cannot repair %s: another process is reading it, so nothing was changed. "
			"Wait for the running snapshot, check or export to finish",
			repair->db_path);
	return code == SQLITE_OK ? ERR_OK
				 : conn_error(&repair->sound, code, "checkpointing the WAL");
}

static enum err open_sound(struct repair *repair)
{
	enum err e = wal_check(repair->db_path, repair->problem);

	if (e)
		return e;
	e = conn_open(&repair->sound, repair->db_path, CONN_WRITE, false);
	if (!e)
		e = fold_all(repair);
	return e == ERR_DAMAGED ? not_by_rows(repair, "the first page") : e;
}

static enum err open_snapshot(struct repair *repair, const char *path)
{
	struct snapshot_status status;
	enum err e;
	int code;

	if (etcd_snapshot_is_one(path)) {
		e = etcd_snapshot_open(path, &repair->etcd, repair->problem);
		if (!e && etcd_snapshot_forgets(repair->etcd))
			e = problem_say(repair->problem, ERR_STORAGE,
					"cannot repair from %s: etcd has written to it. Use an "
					"unmodified snapshot that kedge created",
					path);
		return e;
	}
	e = store_snapshot_status(path, &status, repair->problem);
	if (e)
		return e;
	code = sqlite3_open_v2(path, &repair->snapshot.db,
			       SQLITE_OPEN_READONLY | SQLITE_OPEN_NOMUTEX, PAGES_VFS);
	if (code == SQLITE_OK && adopt_would(path))
		code = pages_note(repair->snapshot.db, &repair->noted);
	return code == SQLITE_OK ? ERR_OK : conn_error(&repair->snapshot, code, path);
}

static enum err copy_all(struct repair *repair)
{
	struct check_report *report = repair->examined.report;
	struct schema_numbers numbers;
	enum err e = copy_small(repair);

	if (e == ERR_DAMAGED)
		return not_by_rows(repair, SMALL);
	if (!e)
		e = check_open(&repair->examined, repair->db_path, false);
	if (!e)
		e = check_structure(&repair->examined);
	if (repair->examined.structure_findings)
		return not_by_rows(repair, "the database structure");
	if (!e)
		check_small(&repair->examined, &numbers);
	if (report->findings)
		return not_by_rows(repair, SMALL);
	if (!e)
		e = check_rows(&repair->examined, copy_row, repair);
	if (e || report->rows_damaged == report->rows_repaired)
		return e;
	return problem_say(
		repair->problem, ERR_DAMAGED,
		"cannot repair the database: %lld of %lld corrupt rows are not in the snapshot, so "
		"nothing was changed. Try a newer snapshot, or " MEND_RESTORE,
		(long long)(report->rows_damaged - report->rows_repaired),
		(long long)report->rows_damaged);
}

/* An earlier repair may have kept a database under the same name. */
static enum err free_name(struct repair *repair, const char *data_dir, const char *kept)
{
	char older[PATH_MAX];
	enum err e;

	if (access(kept, F_OK))
		return ERR_OK;
	e = set_aside_path(data_dir, "damaged", older, repair->problem);
	if (!e && rename(kept, older))
		e = fault(ERR_STORAGE, "cannot rename %s: %s", kept, strerror(errno));
	return e;
}

/* The old file keeps a name, and the new one takes its place in one step. */
static enum err change_places(struct repair *repair, const char *data_dir)
{
	char *kept = NULL;
	enum err e = ERR_OK;

	conn_close(&repair->examined.conn);
	conn_close(&repair->sound);
	if (asprintf(&kept, "%s.damaged", repair->db_path) < 0)
		return fault(ERR_NOMEM, "a path");
	e = free_name(repair, data_dir, kept);
	if (!e && link(repair->db_path, kept))
		e = fault(ERR_STORAGE, "cannot create %s: %s", kept, strerror(errno));
	free(kept);
	return e ? e : fresh_finish(&repair->target);
}

static enum err repair_all(struct repair *repair, const char *data_dir, const char *snapshot)
{
	enum err e = datadir_lock(data_dir, &repair->lock_fd, repair->problem);

	if (!e && access(repair->db_path, R_OK | W_OK))
		e = problem_say(repair->problem, ERR_STORAGE,
				"cannot open %s for reading and writing. Pass the --data-dir "
				"that `kedge serve` uses",
				repair->db_path);
	if (!e)
		e = open_snapshot(repair, snapshot);
	if (!e)
		e = adopt(repair->db_path, repair->problem);
	if (!e)
		e = open_sound(repair);
	if (!e)
		e = copy_all(repair);
	return e || repair->is_dry_run ? e : change_places(repair, data_dir);
}

static enum err run(const char *data_dir, const char *snapshot, bool is_dry_run,
		    struct check_report *report, char *problem)
{
	struct repair *repair = calloc(1, sizeof(*repair));
	enum err e = ERR_NOMEM;

	problem[0] = 0;
	if (repair) {
		repair->examined.report = report;
		repair->problem = problem;
		repair->lock_fd = -1;
		repair->is_dry_run = is_dry_run;
		repair->db_path = datadir_path(data_dir, STORE_DB_NAME);
	}
	if (repair && repair->db_path) {
		e = repair_all(repair, data_dir, snapshot);
		conn_close(&repair->examined.conn);
		conn_close(&repair->sound);
		conn_close(&repair->snapshot);
		etcd_snapshot_close(repair->etcd);
		fresh_fini(&repair->target);
		datadir_unlock(repair->lock_fd);
	}
	if (e && !problem[0])
		problem_say(problem, e, "cannot repair %s: %s. See the messages above", data_dir,
			    err_text(e));
	if (repair)
		free(repair->db_path);
	free(repair);
	return e;
}

enum err store_repair(const char *data_dir, const char *snapshot, struct check_report *report,
		      char problem[STORE_PROBLEM_BYTES])
{
	return run(data_dir, snapshot, false, report, problem);
}

enum err store_repair_try(const char *data_dir, const char *snapshot, struct check_report *report,
			  char problem[STORE_PROBLEM_BYTES])
{
	return run(data_dir, snapshot, true, report, problem);
}
