/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/migrate/kine_rows.h"

#include "shim/app/migrate/source.h"
#include "shim/snapshot/records.h"
#include "shim/store/db/conn.h"
#include "shim/store/files/backup.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* As kines have had it since 2020; what newer ones add, they add to a file that lacks it. */
static const char table_sql[] =
	"CREATE TABLE kine(id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT, created INTEGER,"
	" deleted INTEGER, create_revision INTEGER, prev_revision INTEGER, lease INTEGER,"
	" value BLOB, old_value BLOB)";
static const char index_sql[] =
	"CREATE INDEX kine_name_index ON kine (name);"
	"CREATE INDEX kine_name_id_index ON kine (name,id);"
	"CREATE INDEX kine_id_deleted_index ON kine (id,deleted);"
	"CREATE INDEX kine_prev_revision_index ON kine (prev_revision);"
	"CREATE UNIQUE INDEX kine_name_prev_revision_uindex ON kine (name, prev_revision);";

/* A file that fails is thrown away, and one that is whole is synced once. */
static const char pragma_sql[] = "PRAGMA page_size=4096; PRAGMA journal_mode=OFF;"
				 "PRAGMA synchronous=OFF; PRAGMA locking_mode=EXCLUSIVE;"
				 "PRAGMA cache_size=-32000; BEGIN";

/* A row that updates names the one before it, which a compaction deletes: 0 is none. */
static const char insert_sql[] =
	"INSERT INTO kine(id, name, created, deleted, create_revision, prev_revision, lease, value)"
	" VALUES(?1, ?2, ?3, 0, ?4, ?5, ?6, ?7)";

/* kine takes it for the revision up to which all is compacted: the column prev_revision. */
#define COMPACTION BYTES_LITERAL("compact_rev_key")
#define COMPACTION_OF_APISERVER BYTES_LITERAL("compact_rev_key_apiserver")

bool kine_rows_is_own(struct bytes key)
{
	return bytes_equal(key, COMPACTION) || bytes_equal(key, COMPACTION_OF_APISERVER);
}

static enum err failed(const struct kine_rows *rows, int code, char *problem)
{
	if ((code & 0xff) == SQLITE_FULL)
		return problem_say(problem, ERR_STORAGE,
				   "cannot write %s: the disk is full. Free some space, or "
				   "choose a file on another disk",
				   rows->path);
	return problem_say(problem, ERR_STORAGE, "cannot write %s: %s. Check the disk", rows->path,
			   sqlite3_errmsg(rows->db));
}

/* --- the file --------------------------------------------------------------------------------- */

/* SQLite would read what it finds beside the file as a part of it. */
static enum err check_free(const char *path, char *problem)
{
	static const char *const ends[] = {"", "-wal", "-shm", "-journal"};

	for (size_t i = 0; i < sizeof(ends) / sizeof(*ends); i++) {
		char *name = NULL;
		bool is_there;

		if (asprintf(&name, "%s%s", path, ends[i]) < 0)
			return problem_say(problem, fault(ERR_NOMEM, "a path"), "out of memory");
		is_there = user_path_exists(name);
		free(name);
		if (is_there)
			return problem_say(
				problem, ERR_DUPLICATE_KEY,
				"cannot export: %s%s already exists and was left unchanged. Choose "
				"another file, or move all files that match %s* away",
				path, ends[i], path);
	}
	return ERR_OK;
}

/* Root gives the file to the owner of its folder, as an import does: a kine may run as that. */
static bool give(const struct kine_rows *rows)
{
	char *folder = path_beside(rows->path, ".");
	struct stat status;
	bool given = folder && !stat(folder, &status) &&
		     (geteuid() || !fchown(rows->part.fd, status.st_uid, status.st_gid));

	free(folder);
	return given;
}

static enum err cannot_create(const char *path, int error, char *problem)
{
	return problem_say(problem, ERR_STORAGE,
			   "cannot create %s: %s. Create its directory, or check the "
			   "directory's owner and permissions",
			   path, strerror(error));
}

static enum err create_part(struct kine_rows *rows, char *problem)
{
	char directory[PATH_MAX];
	enum err e;

	if (access(user_path_directory(rows->path, directory), W_OK | X_OK))
		return cannot_create(rows->path, errno, problem);
	e = part_open(&rows->part, rows->path);
	if (e == ERR_BUSY)
		return problem_say(problem, ERR_STORAGE,
				   "cannot write %s: another export is writing it. Wait for "
				   "that export to finish",
				   rows->path);
	if (e == ERR_NO_SPACE)
		return failed(rows, SQLITE_FULL, problem);
	if (e)
		return problem_say(problem, e,
				   "cannot create a temporary file for %s. See the messages above",
				   rows->path);
	return give(rows) ? ERR_OK : cannot_create(rows->path, errno, problem);
}

enum err kine_rows_open(struct kine_rows *rows, const char *path, char problem[STORE_PROBLEM_BYTES])
{
	enum err e;
	int code;

	*rows = (struct kine_rows){.db = NULL};
	if (user_path_resolve(path, rows->path) == USER_PATH_ERROR)
		return cannot_create(path, errno, problem);
	e = check_free(rows->path, problem);
	if (!e)
		e = create_part(rows, problem);
	if (e)
		return e;
	conn_configure_library();
	code = sqlite3_open_v2(rows->part.path, &rows->db,
			       SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, NULL);
	if (code == SQLITE_OK)
		code = sqlite3_exec(rows->db, pragma_sql, NULL, NULL, NULL);
	if (code == SQLITE_OK)
		code = sqlite3_exec(rows->db, table_sql, NULL, NULL, NULL);
	if (code == SQLITE_OK)
		code = sqlite3_prepare_v2(rows->db, insert_sql, -1, &rows->insert, NULL);
	return code == SQLITE_OK ? ERR_OK : failed(rows, code, problem);
}

static void database_close(struct kine_rows *rows)
{
	sqlite3_finalize(rows->insert);
	sqlite3_close(rows->db);
	rows->insert = NULL;
	rows->db = NULL;
}

void kine_rows_close(struct kine_rows *rows)
{
	database_close(rows);
	part_close(&rows->part);
	*rows = (struct kine_rows){.db = NULL};
}

/* --- rows ------------------------------------------------------------------------------------- */

static enum err insert(struct kine_rows *rows, const struct kv *kv, int64_t previous, char *problem)
{
	sqlite3_stmt *stmt = rows->insert;
	bool is_created = kv->create_revision == kv->mod_revision;
	int code;

	sqlite3_bind_int64(stmt, 1, kv->mod_revision);
	sqlite3_bind_text(stmt, 2, (const char *)kv->key.data, (int)kv->key.size, SQLITE_STATIC);
	sqlite3_bind_int(stmt, 3, is_created);
	sqlite3_bind_int64(stmt, 4, is_created ? 0 : kv->create_revision);
	sqlite3_bind_int64(stmt, 5, previous);
	sqlite3_bind_int64(stmt, 6, kv->lease);
	records_bind(stmt, 7, kv->value);
	code = sqlite3_step(stmt);
	sqlite3_reset(stmt);
	return code == SQLITE_DONE ? ERR_OK : failed(rows, code, problem);
}

enum err kine_rows_add(struct kine_rows *rows, struct kv *kv, char problem[STORE_PROBLEM_BYTES])
{
	bool is_created = kv->create_revision == kv->mod_revision;

	if (kv->mod_revision <= rows->revision)
		kv->mod_revision = rows->revision + 1;
	if (is_created)
		kv->create_revision = kv->mod_revision;
	kv->version = is_created ? 1 : 2;
	rows->revision = kv->mod_revision;
	return insert(rows, kv, 0, problem);
}

/* All before the head is compacted.  Not the head itself: a kine that starts with nothing left to
 * compact never does so again. */
enum err kine_rows_end(struct kine_rows *rows, int64_t head, char problem[STORE_PROBLEM_BYTES])
{
	const struct kv compaction = {
		.key = COMPACTION, .create_revision = head, .mod_revision = head};
	enum err e = insert(rows, &compaction, head - 1, problem);
	int code = e ? SQLITE_OK : sqlite3_exec(rows->db, index_sql, NULL, NULL, NULL);

	if (!e && code == SQLITE_OK)
		code = sqlite3_exec(rows->db, "COMMIT", NULL, NULL, NULL);
	if (!e && code != SQLITE_OK)
		e = failed(rows, code, problem);
	database_close(rows);
	return e;
}

enum err kine_rows_finish(struct kine_rows *rows, char problem[STORE_PROBLEM_BYTES])
{
	enum err e = check_free(rows->path, problem);

	if (e)
		return e;
	e = part_finish(rows->part.path, rows->path);
	return e ? problem_say(problem, ERR_STORAGE, "cannot write %s: %s. Check the disk",
			       rows->path, err_text(e))
		 : ERR_OK;
}
