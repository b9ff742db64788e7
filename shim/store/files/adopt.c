/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/files/adopt.h"

#include "shim/base/log.h"
#include "shim/store/db/examine.h"
#include "shim/store/db/schema.h"
#include "shim/store/files/backup.h"
#include "shim/store/vfs/seal.h"
#include "shim/store/wait_mark.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* What a file is like that kedge made; other programs can change all of it. */
struct shape {
	int64_t page_bytes;
	int64_t auto_vacuum;
	int64_t application;
	int64_t version;
	int reserved_bytes;
};

struct adoption {
	const char *db_path;
	char problem[STORE_PROBLEM_BYTES];
	struct examined examined; /* reads whatever the sums say */
	struct check_report report;
	struct shape shape;
};

/* --- what it is ------------------------------------------------------------------------------- */

static bool number_of(struct conn *conn, const char *sql, int64_t *ret_number)
{
	sqlite3_stmt *stmt = NULL;
	bool found = sqlite3_prepare_v2(conn->db, sql, -1, &stmt, NULL) == SQLITE_OK &&
		     sqlite3_step(stmt) == SQLITE_ROW;

	if (found)
		*ret_number = sqlite3_column_int64(stmt, 0);
	sqlite3_finalize(stmt);
	return found;
}

/* The marks in the header do not survive a `.dump`; the tables do. */
static bool is_kedges(struct conn *conn, struct shape *ret_shape)
{
	struct shape shape = {.reserved_bytes = -1};
	int64_t tables = 0;

	if (!number_of(conn, "PRAGMA application_id", &shape.application) ||
	    !number_of(conn, "PRAGMA user_version", &shape.version) ||
	    !number_of(conn, "PRAGMA page_size", &shape.page_bytes) ||
	    !number_of(conn, "PRAGMA auto_vacuum", &shape.auto_vacuum) ||
	    !number_of(conn,
		       "SELECT count(*) FROM sqlite_master WHERE type = 'table' AND name IN"
		       " ('log', 'settings', 'leases', 'alarms', 'state')",
		       &tables) ||
	    sqlite3_file_control(conn->db, "main", SQLITE_FCNTL_RESERVE_BYTES,
				 &shape.reserved_bytes) != SQLITE_OK)
		return false;
	*ret_shape = shape;
	return tables == 5 && ((shape.application == SCHEMA_APPLICATION_ID && shape.version &&
				shape.version <= SCHEMA_VERSION_UNFINISHED) ||
			       (!shape.application && !shape.version));
}

static bool has_our_shape(const struct shape *shape)
{
	return shape->page_bytes == DB_PAGE_BYTES && shape->reserved_bytes == PAGE_SUM_BYTES &&
	       !shape->auto_vacuum && shape->application;
}

/* --- whether it can be true ------------------------------------------------------------------- */

static bool is_proven(struct adoption *adoption)
{
	struct examined *examined = &adoption->examined;
	struct schema_numbers numbers;
	enum err e = check_structure(examined);

	if (!e)
		check_small(examined, &numbers);
	return !e && !adoption->report.findings;
}

/* --- making it ours --------------------------------------------------------------------------- */

static enum err failed(struct adoption *adoption, int code, const char *doing)
{
	struct conn *conn = &adoption->examined.conn;
	const char *path = adoption->db_path;

	if (code == SQLITE_BUSY || code == SQLITE_LOCKED)
		return problem_say(
			adoption->problem, ERR_STORAGE,
			"cannot open %s: another program modified it, and a process still has it "
			"open. Stop that process (for example an sqlite3 shell or a backup)",
			path);
	if (code == SQLITE_FULL)
		return problem_say(
			adoption->problem, ERR_STORAGE,
			"cannot convert %s back to kedge's page layout after another program "
			"changed it: the disk is full. Free as much space as the file occupies",
			path);
	return problem_say(adoption->problem, conn_error(conn, code, doing),
			   "cannot write %s: %s. Check the disk", path, sqlite3_errstr(code));
}

static int run(struct adoption *adoption, const char *sql)
{
	return sqlite3_exec(adoption->examined.conn.db, sql, NULL, NULL, NULL) & 0xff;
}

/* Nobody else writes meanwhile: neither by a commit nor by folding. */
static enum err renew_sums(struct adoption *adoption)
{
	sqlite3 *db = adoption->examined.conn.db;
	struct pages_survey survey = {.renews = true};
	int code = run(adoption, "PRAGMA journal_mode=WAL; BEGIN IMMEDIATE");

	if (code == SQLITE_OK)
		code = pages_hold_folding(db);
	if (code == SQLITE_OK)
		code = pages_survey(db, &survey);
	if (code != SQLITE_OK)
		return failed(adoption, code, "writing checksums");
	run(adoption, "COMMIT");
	if (survey.flipped)
		seal_no_more(adoption->db_path);
	else
		seal_set(adoption->db_path);
	log_warn("another program wrote to the database, or the disk has changed it; verified the "
		 "structure and restored the page checksums. Each row is verified when it is read",
		 LOG_INT("pages", survey.foreign));
	return ERR_OK;
}

/* Only a copy that will replace the original needs kedge's marks in its header.  It inherits them,
 * so the original changes only in that case. */
static enum err write_copy(struct adoption *adoption, const char *part_path, bool will_replace)
{
	char *marks = sqlite3_mprintf("PRAGMA locking_mode=EXCLUSIVE; PRAGMA journal_mode=DELETE;"
				      "PRAGMA application_id=%d; PRAGMA user_version=%d;",
				      SCHEMA_APPLICATION_ID, SCHEMA_VERSION);
	char *shape = sqlite3_mprintf("%s PRAGMA query_only=OFF; PRAGMA page_size=%d;"
				      "PRAGMA auto_vacuum=NONE;",
				      will_replace ? marks : "", DB_PAGE_BYTES);
	char *copy = sqlite3_mprintf("PRAGMA synchronous=OFF; VACUUM INTO %Q", part_path);
	int code = marks && shape && copy ? run(adoption, shape) : SQLITE_NOMEM;

	if (code == SQLITE_OK)
		code = pages_reserve(adoption->examined.conn.db);
	if (code == SQLITE_OK)
		code = run(adoption, copy);
	sqlite3_free(marks);
	sqlite3_free(shape);
	sqlite3_free(copy);
	return code == SQLITE_OK ? ERR_OK : failed(adoption, code, "copying the database");
}

static enum err write_anew(struct adoption *adoption)
{
	char *part_path = NULL;
	enum err e;

	if (asprintf(&part_path, "%s" FRESH_PART, adoption->db_path) < 0)
		return fault(ERR_NOMEM, "a path");
	e = part_create(part_path);
	if (!e)
		e = write_copy(adoption, part_path, true);
	if (!e) {
		conn_close(&adoption->examined.conn);
		e = part_finish(part_path, adoption->db_path);
	}
	if (e)
		unlink(part_path);
	else
		log_warn("another program changed the page layout of the database; verified the "
			 "contents and rewrote the file",
			 LOG_INT("page-size", adoption->shape.page_bytes),
			 LOG_INT("auto-vacuum", adoption->shape.auto_vacuum));
	free(part_path);
	return e;
}

/* --- the order of things ---------------------------------------------------------------------- */

/* Only what others wrote is ours to mend. */
static bool has_foreign_pages(struct adoption *adoption)
{
	struct pages_survey survey = {0};
	int code = pages_survey(adoption->examined.conn.db, &survey);

	return code == SQLITE_NOTFOUND || (code == SQLITE_OK && survey.foreign);
}

static enum err look(struct adoption *adoption)
{
	struct conn *conn = &adoption->examined.conn;

	if (check_open(&adoption->examined, adoption->db_path, true))
		return ERR_OK; /* who opens it next says why */
	if (!has_foreign_pages(adoption) || !is_kedges(conn, &adoption->shape))
		return ERR_OK;
	/* A page that has a newer version in the WAL may be half written. */
	run(adoption, "PRAGMA wal_checkpoint(TRUNCATE)");
	if (has_our_shape(&adoption->shape) && !has_foreign_pages(adoption))
		return ERR_OK;
	if (!is_proven(adoption)) {
		seal_no_more(adoption->db_path);
		return ERR_OK;
	}
	return has_our_shape(&adoption->shape) ? renew_sums(adoption) : write_anew(adoption);
}

/* NULL where nobody else wrote, or there is nothing yet. */
static struct adoption *adoption_new(const char *db_path)
{
	struct adoption *adoption;
	struct stat status;

	if (stat(db_path, &status) || !status.st_size || seal_is_whole(db_path))
		return NULL;
	adoption = calloc(1, sizeof(*adoption));
	if (!adoption)
		return NULL; /* who opens it next has none either */
	adoption->db_path = db_path;
	adoption->examined.report = &adoption->report;
	return adoption;
}

static void adoption_free(struct adoption *adoption)
{
	conn_close(&adoption->examined.conn);
	free(adoption);
}

enum err adopt(const char *db_path, char problem[STORE_PROBLEM_BYTES])
{
	struct adoption *adoption = adoption_new(db_path);
	enum err e;

	if (!adoption)
		return ERR_OK;
	e = look(adoption);
	if (e)
		problem_say(problem, e, "%s",
			    adoption->problem[0] ? adoption->problem : "see the log");
	adoption_free(adoption);
	return e;
}

static enum adoption_need find_need(struct adoption *adoption)
{
	char wal_path[PATH_MAX];
	struct stat wal;
	enum adoption_need need = ADOPT_NOTHING;
	bool had_wal;

	snprintf(wal_path, sizeof(wal_path), "%s-wal", adoption->db_path);
	had_wal = !access(wal_path, F_OK);
	if (!check_open(&adoption->examined, adoption->db_path, false) &&
	    has_foreign_pages(adoption) && is_kedges(&adoption->examined.conn, &adoption->shape) &&
	    is_proven(adoption))
		need = has_our_shape(&adoption->shape) ? ADOPT_CHECKSUMS : ADOPT_LAYOUT;
	/* SQLite then removes the empty WAL and the index that this connection has created. */
	if (adoption->examined.conn.db && !had_wal && !stat(wal_path, &wal) && !wal.st_size)
		sqlite3_db_config(adoption->examined.conn.db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 0,
				  NULL);
	return need;
}

enum adoption_need adopt_would(const char *db_path)
{
	struct adoption *adoption = adoption_new(db_path);
	enum adoption_need need = ADOPT_NOTHING;

	if (adoption) {
		need = find_need(adoption);
		adoption_free(adoption);
	}
	return need;
}

enum err adopt_into_copy(const char *db_path, enum adoption_need *ret_need, const char *copy_path,
			 char problem[STORE_PROBLEM_BYTES])
{
	struct adoption *adoption = adoption_new(db_path);
	enum err e = ERR_OK;

	*ret_need = adoption ? find_need(adoption) : ADOPT_NOTHING;
	if (*ret_need == ADOPT_LAYOUT && !(e = part_create(copy_path)))
		e = write_copy(adoption, copy_path, false);
	if (e)
		problem_say(problem, e, "%s", adoption->problem);
	if (adoption)
		adoption_free(adoption);
	return e;
}
