/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/files/backup.h"

#include "shim/store/internal.h"
#include "shim/store/read/walk.h"
#include "shim/store/vfs/pages.h"
#include "shim/store/wait_mark.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static_assert(DB_PAGE_BYTES % SNAPSHOT_BLOCK_BYTES == 0, "a database is a whole number of blocks");

/* --- a file that appears whole or not at all --- */

/* No journal and no syncs on the way: the file has no name yet, and is synced before it gets one.
 */
#define FRESH_PRAGMAS                                                                              \
	"PRAGMA page_size=%d; PRAGMA auto_vacuum=NONE; PRAGMA journal_mode=OFF;"                   \
	"PRAGMA synchronous=OFF; PRAGMA locking_mode=EXCLUSIVE; PRAGMA mmap_size=0;"               \
	"PRAGMA temp_store=MEMORY; PRAGMA cache_size=-%d;"

/* By errno: a disk that is full is no broken one. */
static enum err failed(const char *path, const char *doing)
{
	if (errno == ENOSPC || errno == EDQUOT)
		return ERR_NO_SPACE;
	return fault(ERR_STORAGE, "cannot %s %s: %s", doing, path, strerror(errno));
}

enum err part_create(const char *part_path)
{
	int fd;

	if (unlink(part_path) && errno != ENOENT)
		return failed(part_path, "remove");
	fd = open(part_path, O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, 0600);
	if (fd < 0)
		return failed(part_path, "create");
	close(fd);
	return ERR_OK;
}

static enum err part_connect(struct conn *conn, const char *part_path)
{
	char pragmas[sizeof(FRESH_PRAGMAS) + 32];
	int code;

	conn_configure_library();
	code = sqlite3_open_v2(part_path, &conn->db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX,
			       PAGES_VFS);

	if (code == SQLITE_OK)
		code = pages_reserve(conn->db);
	if (code != SQLITE_OK)
		return conn_error(conn, code, "opening a new database");
	sqlite3_extended_result_codes(conn->db, 1);
	snprintf(pragmas, sizeof(pragmas), FRESH_PRAGMAS, DB_PAGE_BYTES, DB_CACHE_KIB);
	return conn_exec(conn, pragmas);
}

static enum err part_begin(struct conn *conn, const char *part_path,
			   const struct store_identity *identity)
{
	enum err e = part_connect(conn, part_path);

	if (!e)
		e = schema_create(conn, identity);
	return e ? e : conn_do(conn, STMT_BEGIN);
}

enum err fresh_open(struct fresh_file *fresh, const char *path,
		    const struct store_identity *identity)
{
	enum err e;

	*fresh = (struct fresh_file){.path = strdup(path)};
	if (!fresh->path || asprintf(&fresh->part_path, "%s" FRESH_PART, path) < 0) {
		fresh->part_path = NULL;
		fresh_fini(fresh);
		return fault(ERR_NOMEM, "no memory for the name of a file");
	}
	e = part_create(fresh->part_path);
	if (!e)
		e = part_begin(&fresh->conn, fresh->part_path, identity);
	if (e)
		fresh_fini(fresh);
	return e;
}

void fresh_fini(struct fresh_file *fresh)
{
	conn_close(&fresh->conn);
	if (fresh->part_path)
		unlink(fresh->part_path);
	free(fresh->part_path);
	free(fresh->path);
	*fresh = (struct fresh_file){0};
}

/* Opens, syncs, closes. */
static enum err path_sync(const char *path, int flags)
{
	int fd = open(path, flags | O_CLOEXEC);
	enum err e = ERR_OK;

	if (fd < 0)
		return failed(path, "open");
	if (fsync(fd))
		e = failed(path, "fsync");
	close(fd);
	return e;
}

enum err folder_sync(const char *path)
{
	return path_sync(path, O_RDONLY | O_DIRECTORY);
}

/* The folder in which the file is. */
static enum err parent_sync(const char *path)
{
	const char *slash = strrchr(path, '/');
	char *folder;
	enum err e;

	if (!slash)
		return folder_sync(".");
	folder = strndup(path, slash == path ? 1 : (size_t)(slash - path));
	if (!folder)
		return fault(ERR_NOMEM, "no memory for a directory name");
	e = folder_sync(folder);
	free(folder);
	return e;
}

enum err part_finish(const char *part_path, const char *path)
{
	enum err e = path_sync(part_path, O_RDWR);

	if (e)
		return e;
	if (rename(part_path, path))
		return fault(ERR_STORAGE, "cannot rename %s to %s: %s", part_path, path,
			     strerror(errno));
	return parent_sync(path);
}

enum err fresh_finish(struct fresh_file *fresh)
{
	enum err e = wait_mark_set_version(&fresh->conn, false);

	if (!e)
		e = conn_do(&fresh->conn, STMT_COMMIT);
	if (!e) /* A start on a full disk could not change the mode. */
		e = conn_exec(&fresh->conn, "PRAGMA journal_mode=WAL");
	if (e)
		return e;
	conn_close(&fresh->conn);
	e = part_finish(fresh->part_path, fresh->path);
	if (e)
		return e;
	free(fresh->part_path);
	fresh->part_path = NULL;
	return ERR_OK;
}

/* --- contents --------------------------------------------------------------------------------- */

uint32_t contents_hash(const struct contents *contents)
{
	return walk_hash_number(walk_hash_number(contents->rows_hash, contents->rows),
				contents->small_hash);
}

enum err contents_row(struct contents *contents, const struct row *row, struct conn *target)
{
	contents->rows++;
	contents->newest_row = row->rev;
	contents->rows_hash = walk_hash_row(contents->rows_hash, row);
	return target ? conn_row_insert(target, row) : ERR_OK;
}

static enum err contents_lease(struct contents *contents, sqlite3_stmt *source, struct conn *target)
{
	int64_t id = sqlite3_column_int64(source, 0);
	int64_t ttl_seconds = sqlite3_column_int64(source, 1);
	sqlite3_stmt *stmt;

	contents->small_hash = walk_hash_number(contents->small_hash, id);
	contents->small_hash = walk_hash_number(contents->small_hash, ttl_seconds);
	if (!target)
		return ERR_OK;
	stmt = conn_stmt(target, STMT_LEASE_SET);
	if (!stmt)
		return ERR_STORAGE;
	sqlite3_bind_int64(stmt, 1, id);
	sqlite3_bind_int64(stmt, 2, ttl_seconds);
	return conn_run(target, stmt);
}

static enum err contents_state(struct contents *contents, sqlite3_stmt *source, struct conn *target)
{
	struct row hashed = {0};
	sqlite3_stmt *stmt;

	hashed.key.data = sqlite3_column_blob(source, 0);
	hashed.key.size = (size_t)sqlite3_column_bytes(source, 0);
	hashed.value.data = sqlite3_column_blob(source, 1);
	hashed.value.size = (size_t)sqlite3_column_bytes(source, 1);
	contents->small_hash = walk_hash_row(contents->small_hash, &hashed);
	if (!target)
		return ERR_OK;
	stmt = conn_stmt(target, STMT_STATE_SET);
	if (!stmt)
		return ERR_STORAGE;
	/* Bound as they are, so that text stays text and an empty blob does not become NULL. */
	sqlite3_bind_value(stmt, 1, sqlite3_column_value(source, 0));
	sqlite3_bind_value(stmt, 2, sqlite3_column_value(source, 1));
	return conn_run(target, stmt);
}

static enum err contents_users(struct contents *contents, sqlite3_stmt *source, struct conn *target)
{
	const void *name = sqlite3_column_blob(source, 0);

	if (!bytes_equal(bytes_of(name, (size_t)sqlite3_column_bytes(source, 0)),
			 BYTES_LITERAL("users"))) /* USERS_RECORD of shim/auth/users.h */
		return ERR_OK;
	return contents_state(contents, source, target);
}

typedef enum err small_fn(struct contents *contents, sqlite3_stmt *source, struct conn *target);

static enum err contents_table(struct contents *contents, struct conn *source, enum stmt scan,
			       struct conn *target, small_fn *fn)
{
	sqlite3_stmt *stmt = conn_stmt(source, scan);
	bool found = false;
	enum err e;

	if (!stmt)
		return ERR_STORAGE;
	while (!(e = conn_step(source, stmt, &found)) && found) {
		e = fn(contents, stmt, target);
		if (e)
			break;
	}
	sqlite3_reset(stmt);
	return e;
}

enum err contents_small(struct contents *contents, struct conn *source, struct conn *target)
{
	enum err e = contents_table(contents, source, STMT_LEASE_SCAN, target, contents_lease);

	if (!e)
		e = contents_table(contents, source, STMT_STATE_SCAN, target, contents_state);
	return e;
}

/* --- writing ---------------------------------------------------------------------------------- */

struct backup {
	struct index *index;
	struct conn *source;
	struct conn target;
	struct contents contents;
	int64_t head;
	struct wait_mark wait;
};

static enum err backup_row(void *context, struct conn *conn, sqlite3_stmt *stmt,
			   const struct row *row)
{
	struct backup *backup = context;
	struct index_pair pair = index_pair(backup->index, row->key, backup->head);
	struct row full;
	enum err e;

	if (!backup_needs(&pair, row))
		return ERR_OK;
	e = conn_row_read(conn, stmt, true, &full);
	if (backup->wait.causes)
		full.meta = bytes_of(NULL, 0);
	return e ? e : contents_row(&backup->contents, &full, &backup->target);
}

static enum err newest_row(struct conn *conn, int64_t *ret_row)
{
	sqlite3_stmt *stmt = NULL;
	int code = sqlite3_prepare_v2(conn->db, "SELECT max(rev) FROM log", -1, &stmt, NULL);
	enum err e;

	if (code != SQLITE_OK)
		return conn_error(conn, code, "looking for the newest row");
	e = conn_number(conn, stmt, 0, ret_row);
	sqlite3_finalize(stmt);
	return e;
}

enum err backup_alarms(struct conn *target, unsigned alarms)
{
	enum err e = ERR_OK;

	for (int alarm = 1; alarm < 31 && !e; alarm++) {
		sqlite3_stmt *stmt;

		if (!(alarms & 1u << alarm))
			continue;
		stmt = conn_stmt(target, STMT_ALARM_SET);
		if (!stmt)
			return ERR_STORAGE;
		sqlite3_bind_int(stmt, 1, alarm);
		e = conn_run(target, stmt);
	}
	return e;
}

enum err backup_moment(struct conn *source, int64_t published, struct schema_numbers *ret_numbers,
		       int64_t *ret_head)
{
	int64_t newest = 0, head;
	enum err e = schema_numbers_read(source, ret_numbers);

	if (!e)
		e = newest_row(source, &newest);
	if (e)
		return e;
	head = published > ret_numbers->head ? published : ret_numbers->head;
	*ret_head = row_main(newest) > head ? row_main(newest) : head;
	return ERR_OK;
}

static enum err backup_begin(struct backup *backup, const char *path)
{
	struct schema_numbers numbers;
	enum err e = backup_moment(backup->source, 0, &numbers, &backup->head);

	if (!e)
		e = wait_mark_read(backup->source, &backup->wait);
	if (backup->wait.causes)
		backup->head = backup->wait.revision;
	if (!e)
		e = part_begin(&backup->target, path, &numbers.identity);
	if (!e)
		e = contents_table(&backup->contents, backup->source, STMT_LEASE_SCAN,
				   &backup->target, contents_lease);
	if (!e)
		e = contents_table(&backup->contents, backup->source, STMT_STATE_SCAN,
				   &backup->target,
				   backup->wait.causes ? contents_users : contents_state);
	if (!e)
		e = backup_alarms(&backup->target, numbers.alarms);
	return e;
}

static enum err backup_end(struct backup *backup)
{
	struct conn *conn = &backup->target;
	enum err e = conn_setting_set(conn, SETTING_HEAD, backup->head);

	if (!e)
		e = conn_setting_set(conn, SETTING_COMPACTED, backup->head);
	if (!e)
		e = conn_setting_set(conn, SETTING_SWEPT, backup->head);
	if (!e)
		e = conn_setting_set(conn, SETTING_SNAPSHOT_ROWS, backup->contents.rows);
	if (!e)
		e = conn_setting_set(conn, SETTING_SNAPSHOT_HASH, contents_hash(&backup->contents));
	return e ? e : conn_do(conn, STMT_COMMIT);
}

static enum err backup_rows(struct backup *backup)
{
	enum err e =
		walk_rows(backup->source, ROW_OF(backup->head, REV_SUB_MAX), backup_row, backup);

	return e ? e : backup_end(backup);
}

enum err backup_write(struct index *index, struct conn *source, const char *path)
{
	struct backup backup = {.index = index, .source = source};
	enum err e = backup_begin(&backup, path);

	if (!e)
		e = backup_rows(&backup);
	conn_close(&backup.target);
	return e;
}
