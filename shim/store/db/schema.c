/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/db/schema.h"

#include "shim/store/db/read_error.h"
#include "shim/store/db/small_tables.h"
#include "shim/store/db/wal.h"
#include "shim/store/read/pin.h"
#include "shim/store/vfs/pages.h"
#include "shim/store/vfs/private_index.h"
#include "shim/store/wait_mark.h"

#include <errno.h>
#include <stdio.h>
#include <sys/random.h>
#include <sys/stat.h>

/* --- before anything is changed -------------------------------------------------------------- */

static enum err probe_number(sqlite3 *db, const char *sql, int64_t *ret_number)
{
	sqlite3_stmt *stmt = NULL;
	int code = sqlite3_prepare_v2(db, sql, -1, &stmt, NULL);

	if (code == SQLITE_OK)
		code = sqlite3_step(stmt);
	if (code == SQLITE_ROW)
		*ret_number = sqlite3_column_int64(stmt, 0);
	sqlite3_finalize(stmt);
	return code == SQLITE_ROW ? ERR_OK : ERR_STORAGE;
}

static enum err probe_failed(sqlite3 *db, const char *path, char *problem)
{
	int code = sqlite3_errcode(db) & 0xff;

	if (code == SQLITE_NOTADB)
		return problem_say(
			problem, ERR_DAMAGED,
			"cannot open %s: it is not a kedge database, or its first page is corrupt. "
			"Choose another --data-dir, or restore a snapshot into a new one",
			path);
	/* Even a reader must create the WAL and its index. */
	if (code == SQLITE_FULL || (code == SQLITE_CANTOPEN && wal_has_no_space(path)))
		return problem_say(problem, ERR_NO_SPACE,
				   "cannot open %s: the disk is full. Free some space", path);
	if (code == SQLITE_CANTOPEN || code == SQLITE_PERM || code == SQLITE_READONLY)
		return problem_say(problem, ERR_STORAGE,
				   "cannot open %s for reading and writing: %s. Check the owner "
				   "and permissions of the file and its directory",
				   path, sqlite3_errmsg(db));
	if (code == SQLITE_CORRUPT || sqlite3_extended_errcode(db) == SQLITE_IOERR_DATA ||
	    read_error_note(sqlite3_extended_errcode(db) == SQLITE_IOERR_CORRUPTFS))
		return problem_say(
			problem, ERR_DAMAGED,
			"cannot open %s: the database is corrupt (%s). Run `kedge check` for "
			"details, or restore a snapshot with --replace",
			path, sqlite3_errmsg(db));
	return problem_say(
		problem, ERR_STORAGE,
		"cannot read %s: %s. Check the disk, and the owner and permissions of the file",
		path, sqlite3_errmsg(db));
}

static enum err probe_open(sqlite3 *db, const char *path, bool *ret_fresh, char *problem)
{
	int64_t application = 0, version = 0, tables = 0, kine = 0;

	sqlite3_busy_timeout(db, 1000);
	if (probe_number(db, "PRAGMA application_id", &application) ||
	    probe_number(db, "PRAGMA user_version", &version) ||
	    probe_number(db, "SELECT count(*) FROM sqlite_master", &tables) ||
	    probe_number(db, "SELECT count(*) FROM sqlite_master WHERE name='kine'", &kine))
		return probe_failed(db, path, problem);
	if (application == SCHEMA_APPLICATION_ID && version > SCHEMA_VERSION_UNFINISHED)
		return problem_say(problem, ERR_STORAGE,
				   "cannot open %s: it was written by a newer kedge (schema "
				   "%lld; this version supports %d). Run the newer version, or "
				   "restore a snapshot that this version created",
				   path, (long long)version, SCHEMA_VERSION_UNFINISHED);
	if (application != SCHEMA_APPLICATION_ID && tables)
		return problem_say(
			problem, ERR_STORAGE,
			"cannot open %s: it is %s, not a kedge database. Choose another --data-dir",
			path, kine ? "a kine database" : "another program's database");
	*ret_fresh = tables == 0;
	return ERR_OK;
}

enum err schema_probe(const char *path, bool *ret_fresh, char problem[STORE_PROBLEM_BYTES])
{
	struct stat stat_buffer;
	sqlite3 *db = NULL;
	enum err e;

	conn_configure_library();
	if (stat(path, &stat_buffer)) {
		if (errno != ENOENT)
			return problem_say(problem, ERR_STORAGE,
					   "cannot access %s: %s. Check its owner and permissions",
					   path, strerror(errno));
		*ret_fresh = true;
		return ERR_OK;
	}
	if (!S_ISREG(stat_buffer.st_mode))
		return problem_say(
			problem, ERR_STORAGE,
			"cannot open %s: it is not a regular file. Choose another --data-dir",
			path);
	if (sqlite3_open_v2(path, &db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, PAGES_VFS) !=
	    SQLITE_OK)
		e = probe_failed(db, path, problem);
	else
		e = probe_open(db, path, ret_fresh, problem);
	sqlite3_close(db);
	return e;
}

/* --- create ---------------------------------------------------------------------------------- */

enum err schema_identity_new(struct store_identity *ret_identity)
{
	struct store_identity identity = {0};

	while (!identity.cluster_id || !identity.member_id)
		if (getrandom(&identity, sizeof(identity), 0) != (ssize_t)sizeof(identity))
			return fault(ERR_STORAGE, "cannot generate random numbers: %s",
				     strerror(errno));
	identity.term = 0;
	*ret_identity = identity;
	return ERR_OK;
}

enum err schema_create(struct conn *conn, const struct store_identity *identity)
{
	enum err e = conn_do(conn, STMT_BEGIN);

	if (e)
		return e;
	e = conn_exec(conn, schema_sql);
	if (!e)
		e = conn_setting_set(conn, SETTING_CLUSTER_ID, (int64_t)identity->cluster_id);
	if (!e)
		e = conn_setting_set(conn, SETTING_MEMBER_ID, (int64_t)identity->member_id);
	if (!e)
		e = conn_setting_set(conn, SETTING_TERM, (int64_t)identity->term);
	if (!e)
		e = conn_setting_set(conn, SETTING_HEAD, 1); /* a fresh store is at revision 1 */
	if (!e)
		return conn_do(conn, STMT_COMMIT);
	if (conn_in_transaction(conn))
		conn_do(conn, STMT_ROLLBACK);
	return e;
}

/* --- start ----------------------------------------------------------------------------------- */

static enum err read_alarms(struct conn *conn, unsigned *ret_alarms)
{
	sqlite3_stmt *stmt = conn_stmt(conn, STMT_ALARM_SCAN);
	unsigned alarms = 0;
	bool row = false;
	enum err e;

	if (!stmt)
		return ERR_STORAGE;
	while (!(e = conn_step(conn, stmt, &row)) && row) {
		int alarm = sqlite3_column_int(stmt, 0);

		if (alarm > 0 && alarm < 31)
			alarms |= 1u << alarm;
	}
	sqlite3_reset(stmt);
	if (!e)
		*ret_alarms = alarms;
	return e;
}

enum err schema_numbers_read(struct conn *conn, struct schema_numbers *ret_numbers)
{
	struct schema_numbers numbers = {0};
	int64_t cluster_id = 0, member_id = 0, term = 0;
	enum err e = conn_setting_get(conn, SETTING_CLUSTER_ID, 0, &cluster_id);

	if (!e)
		e = conn_setting_get(conn, SETTING_MEMBER_ID, 0, &member_id);
	if (!e)
		e = conn_setting_get(conn, SETTING_TERM, 0, &term);
	if (!e)
		e = conn_setting_get(conn, SETTING_HEAD, 1, &numbers.head);
	if (!e)
		e = conn_setting_get(conn, SETTING_COMPACTED, NEVER_COMPACTED, &numbers.compacted);
	if (!e)
		e = conn_setting_get(conn, SETTING_SWEPT, NEVER_COMPACTED, &numbers.swept);
	if (!e)
		e = conn_setting_get(conn, SETTING_SWEEPING, SWEEPING_UNKNOWN, &numbers.sweeping);
	if (!e)
		e = conn_setting_get(conn, SETTING_RESTORED, 0, &numbers.restored);
	if (!e)
		e = conn_setting_get(conn, SETTING_ROLLBACK, 0, &numbers.rolls_back);
	if (!e)
		e = conn_setting_get(conn, SETTING_MOVED, 0, &numbers.moved);
	if (!e)
		e = conn_setting_get(conn, SETTING_LIGHT, 0, &numbers.light);
	if (!e)
		e = read_alarms(conn, &numbers.alarms);
	if (e)
		return e;
	numbers.identity =
		(struct store_identity){(uint64_t)cluster_id, (uint64_t)member_id, (uint64_t)term};
	*ret_numbers = numbers;
	return ERR_OK;
}

const char *schema_numbers_flaw(const struct schema_numbers *numbers)
{
	if (!numbers->identity.cluster_id || !numbers->identity.member_id)
		return "the cluster ID or member ID is missing";
	if (numbers->head < 1 || numbers->head > REV_MAIN_MAX)
		return "the current revision is out of range";
	if (numbers->compacted < NEVER_COMPACTED || numbers->compacted > numbers->head)
		return "the compacted revision is out of range";
	return NULL;
}

enum err schema_start(struct conn *conn, struct schema_numbers *ret_numbers)
{
	struct schema_numbers numbers;
	const char *flaw;
	enum err e = schema_numbers_read(conn, &numbers);

	if (e)
		return e;
	flaw = schema_numbers_flaw(&numbers);
	if (flaw)
		return fault(ERR_DAMAGED,
			     "the database settings are corrupt: %s. Restore a snapshot", flaw);
	e = small_tables_upgrade(conn);
	if (e)
		return e;
	/* Sweeping twice does no harm; a compaction that counts as swept would never be. */
	if (numbers.swept > numbers.compacted)
		numbers.swept = numbers.compacted;
	if (numbers.sweeping > numbers.compacted)
		numbers.sweeping = numbers.compacted;
	if (numbers.sweeping == SWEEPING_UNKNOWN) {
		numbers.sweeping = numbers.compacted;
		if (!private_index_is_on()) /* A run that cannot write sweeps nothing. */
			e = conn_setting_set(conn, SETTING_SWEEPING, numbers.sweeping);
	}
	if (!e && !private_index_is_on()) /* A run that cannot write needs no term of its own. */
		e = conn_setting_set(conn, SETTING_TERM, (int64_t)++numbers.identity.term);
	if (!e)
		*ret_numbers = numbers;
	return e;
}
