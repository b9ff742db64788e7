/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/snapshot/save.h"

#include "shim/base/small_file.h"
#include "shim/base/stream.h"
#include "shim/base/user_path.h"
#include "shim/snapshot/file_format.h"
#include "shim/snapshot/local_snapshots.h"
#include "shim/snapshot/part.h"
#include "shim/snapshot/save_space.h"
#include "shim/snapshot/scratch.h"
#include "shim/snapshot/shell.h"
#include "shim/store/db/room.h"
#include "shim/store/db/schema.h"
#include "shim/store/files/backup.h"
#include "shim/store/files/data_files.h"
#include "shim/store/files/datadir.h"
#include "shim/store/files/set_aside.h"
#include "shim/store/files/users_copy.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PIECE_BYTES (64 * 1024)

/* --- the destination -------------------------------------------------------------------------- */

/* A backup disk that is not mounted is noticed before anything is read. */
static enum err check_folder(const char *path, char *problem)
{
	char room[PATH_MAX];
	const char *folder = user_path_directory(path, room);

	if (!access(folder, W_OK | X_OK))
		return ERR_OK;
	return problem_say(problem, ERR_STORAGE,
			   "cannot save to %s: %s: %s. Check that the directory exists and that "
			   "its disk is mounted",
			   path, folder, strerror(errno));
}

/* The server's files may be empty or missing at this moment, so their content does not tell. */
static bool is_server_file(const char *data_dir, const char *path)
{
	const char *slash = strrchr(path, '/');
	const struct data_file *file = data_file_find(slash ? slash + 1 : path);
	struct stat data, directory;
	char room[PATH_MAX];

	if (stat(data_dir, &data) || stat(user_path_directory(path, room), &directory) ||
	    data.st_dev != directory.st_dev || data.st_ino != directory.st_ino)
		return false;
	return file && !(file->flags & FILE_KEPT);
}

/* A kept database, and one that was restored but never served, have the format of a snapshot. */
static bool is_stored_database(const char *path)
{
	const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;
	char room[PATH_MAX], lock[PATH_MAX + sizeof(STORE_LOCK_NAME)];

	snprintf(lock, sizeof(lock), "%s/" STORE_LOCK_NAME, user_path_directory(path, room));
	return (set_aside_is_name(name) || !strcmp(name, STORE_DB_NAME)) &&
	       user_path_may_exist(lock);
}

/* A file in etcd's format without the trailing checksum may be the database of an etcd. */
static enum err check_replaceable(const char *path, char *problem)
{
	uint8_t head[FILE_FORMAT_HEAD_BYTES + 1];
	ssize_t size = small_file_read(path, head, sizeof(head));
	enum file_format format;
	struct stat status;

	if (size < 0 || stat(path, &status))
		return problem_say(problem, ERR_STORAGE,
				   "cannot check whether the existing file %s is a snapshot: "
				   "%s. Remove it or choose another name",
				   path, strerror(errno));
	if (size && is_stored_database(path))
		return problem_say(
			problem, ERR_STORAGE,
			"cannot save to %s: it is a database of that data directory, so it "
			"was left unchanged. Choose another name",
			path);
	format = file_format_of(bytes_of(head, (size_t)size));
	if (!size || format == FILE_KEDGE_SNAPSHOT ||
	    (format == FILE_BOLT && trailer_is_there(status.st_size)))
		return ERR_OK;
	return problem_say(
		problem, ERR_STORAGE,
		"cannot save to %s: the file exists and is not an uncompressed snapshot, so it was "
		"left unchanged. Remove it or choose another name",
		path);
}

static enum err find_target(const char *data_dir, const char *path, char ret_target[PATH_MAX],
			    char *problem)
{
	enum user_path_kind kind = user_path_resolve(path, ret_target);
	enum err e;

	if (kind == USER_PATH_ERROR)
		return problem_say(problem, ERR_STORAGE,
				   "cannot save to %s: %s. Check the path and its permissions",
				   path, strerror(errno));
	if (kind != USER_PATH_MISSING && kind != USER_PATH_FILE)
		return problem_say(problem, ERR_STORAGE, "cannot save to %s: it is %s. %s", path,
				   user_path_kind_text(kind),
				   kind == USER_PATH_DIRECTORY
					   ? "Specify a file in it, or add --keep N"
					   : "Specify a regular file or a pipe");
	if (is_server_file(data_dir, ret_target))
		return problem_say(problem, ERR_STORAGE,
				   "cannot save to %s: the server uses that name in its data "
				   "directory. Choose another name",
				   path);
	e = check_folder(ret_target, problem);
	return e || kind == USER_PATH_MISSING ? e : check_replaceable(ret_target, problem);
}

/* --- size and identity ------------------------------------------------------------------------ */

#define CLUSTER_ID_SQL "SELECT value FROM settings WHERE name = '" SETTING_CLUSTER_ID "'"

/* Returns 0 if the query fails. */
static int64_t query_number(sqlite3 *db, const char *sql)
{
	sqlite3_stmt *stmt = NULL;
	int64_t number = 0;

	if (!sqlite3_prepare_v2(db, sql, -1, &stmt, NULL) && sqlite3_step(stmt) == SQLITE_ROW)
		number = sqlite3_column_int64(stmt, 0);
	sqlite3_finalize(stmt);
	return number;
}

static int64_t bytes_in_use(const struct shell *shell)
{
	sqlite3 *db = shell->conn.db;

	return (query_number(db, "PRAGMA page_count") - query_number(db, "PRAGMA freelist_count")) *
	       query_number(db, "PRAGMA page_size");
}

enum err save_measure(const char *data_dir, struct save_source *ret_source,
		      char problem[STORE_PROBLEM_BYTES])
{
	struct shell shell;
	enum err e = shell_open(&shell, data_dir, problem);

	if (!e)
		*ret_source = (struct save_source){
			.cluster_id = (uint64_t)query_number(shell.conn.db, CLUSTER_ID_SQL),
			.bytes = bytes_in_use(&shell),
		};
	shell_close(&shell);
	return e;
}

uint64_t save_cluster_id(const char *path)
{
	sqlite3 *db = NULL;
	int64_t id = 0;

	conn_configure_library();
	if (!sqlite3_open_v2(path, &db, SQLITE_OPEN_READONLY, "unix-none"))
		id = query_number(db, CLUSTER_ID_SQL);
	sqlite3_close(db);
	return (uint64_t)id;
}

/* A scratch file exists only briefly, so it may use the space that is kept for a repair. */
static enum err check_space(const struct shell *shell, const char *data_dir, const char *path,
			    bool is_scratch, char *problem)
{
	char room[PATH_MAX];
	const char *directory = user_path_directory(path, room);
	int64_t bytes = bytes_in_use(shell);
	struct save_space space = save_space_of(directory, data_dir, is_scratch ? 0 : bytes);

	if (!space.required_bytes || space.free_bytes - bytes >= space.required_bytes)
		return ERR_OK;
	return problem_say(
		problem, ERR_COPY_SPACE,
		"cannot write a snapshot of up to %lld MiB in %s: the disk has %lld MiB "
		"free, and the server needs %lld MiB. Free some space, or %s another disk",
		(long long)(bytes / MIB) + 1, directory, (long long)(space.free_bytes / MIB),
		(long long)(space.required_bytes / MIB),
		is_scratch ? "set TMPDIR to a directory on" : "save to");
}

/* --- saving to a file ------------------------------------------------------------------------- */

static enum err explain(enum err e, const char *data_dir, const char *path, char *problem)
{
	char room[PATH_MAX], words[128];

	if (!e || problem[0])
		return e;
	if (e != ERR_NO_SPACE)
		return problem_say(problem, e,
				   "cannot copy %s/" STORE_DB_NAME
				   " to %s: %s. See the messages above",
				   data_dir, path, err_text(e));
	room_words(user_path_directory(path, room), words, sizeof(words));
	return problem_say(problem, e,
			   "cannot save to %s: the disk is full or its quota is used up "
			   "(without the snapshot, %s). The server is not affected",
			   path, words);
}

/* A member of a pair that must give up its database cannot wait for the end of a merge. */
static enum err write_part(const char *data_dir, const char *path, struct part_file *part,
			   bool is_backup, char *problem)
{
	struct shell shell;
	enum err e = is_backup ? shell_open(&shell, data_dir, problem)
			       : shell_open_unfinished(&shell, data_dir, problem);

	if (!e && is_backup)
		e = check_space(&shell, data_dir, path, false, problem);
	if (!e && (e = part_open(part, path)) == ERR_BUSY)
		problem_say(problem, e,
			    "%s" PART_ENDING
			    " is in use by another `kedge snapshot save`. Wait for it to finish",
			    path);
	if (!e)
		e = backup_write(shell.store.index, &shell.conn, part->path);
	shell_close(&shell);
	return e ? e : part_settle(part);
}

/* What cannot be read back is no snapshot: it is better missed now than on the day it is needed. */
static enum err read_back(const struct part_file *part, const char *path,
			  struct snapshot_status *ret_status, char *problem)
{
	char why[STORE_PROBLEM_BYTES];
	enum err e = store_snapshot_status(part->path, ret_status, why);

	return e ? problem_say(problem, e,
			       "cannot save to %s: the new snapshot failed verification (%s), "
			       "so the path was left unchanged. Check its disk",
			       path, err_text(e))
		 : ERR_OK;
}

static enum err save_file(const char *data_dir, const char *path, bool is_backup,
			  struct snapshot_status *ret_status, char problem[STORE_PROBLEM_BYTES])
{
	struct part_file part = {.path = NULL};
	struct snapshot_status found;
	char room[PATH_MAX], target[PATH_MAX];
	enum err e;

	problem[0] = 0;
	e = find_target(data_dir, path, target, problem);
	if (e)
		return e;
	path = target;
	part_remove_left(user_path_directory(path, room), "*" PART_ENDING);
	e = write_part(data_dir, path, &part, is_backup, problem);
	if (!e)
		e = read_back(&part, path, &found, problem);
	if (!e)
		e = part_finish(part.path, path);
	part_close(&part);
	if (e)
		return explain(e, data_dir, path, problem);
	*ret_status = found;
	return ERR_OK;
}

enum err save_snapshot(const char *data_dir, const char *path, struct snapshot_status *ret_status,
		       char problem[STORE_PROBLEM_BYTES])
{
	enum err e = save_file(data_dir, path, true, ret_status, problem);

	if (!e)
		local_snapshots_remember(data_dir, path);
	return e;
}

enum err store_snapshot_save(const char *data_dir, const char *path,
			     char problem[STORE_PROBLEM_BYTES])
{
	struct snapshot_status found;

	return save_file(data_dir, path, false, &found, problem);
}

/* --- saving to a stream ----------------------------------------------------------------------- */

static enum err write_scratch(const char *data_dir, struct part_file *scratch, char *problem)
{
	struct shell shell;
	enum err e = shell_open(&shell, data_dir, problem);

	if (!e)
		e = scratch_open(scratch, data_dir, problem);
	if (!e)
		e = check_space(&shell, data_dir, scratch->path, true, problem);
	if (!e)
		e = backup_write(shell.store.index, &shell.conn, scratch->path);
	shell_close(&shell);
	return e == ERR_NO_SPACE && scratch->path ? scratch_failed(scratch, ENOSPC, problem) : e;
}

static enum err send_file(int from, int to, const char *name, char *problem)
{
	uint8_t piece[PIECE_BYTES];
	ssize_t size;

	do
		size = stream_read(from, piece, sizeof(piece));
	while (size > 0 && stream_write(to, bytes_of(piece, (size_t)size)));
	if (!size && stream_finish(to))
		return ERR_OK;
	return problem_say(problem, ERR_STORAGE,
			   "cannot write the snapshot to %s: %s. The output is incomplete, so "
			   "discard it and save again",
			   name, errno == EPIPE ? "the reader closed the pipe" : strerror(errno));
}

/* A snapshot that was discarded must not silence the alert about a missing backup. */
static bool is_null_device(int fd)
{
	struct stat output, null;

	return !fstat(fd, &output) && S_ISCHR(output.st_mode) && !stat("/dev/null", &null) &&
	       output.st_rdev == null.st_rdev;
}

/* The database is closed before the first byte is sent: a slow reader delays no checkpoint. */
enum err save_to_stream(const char *data_dir, int fd, const char *name,
			struct snapshot_status *ret_status, char problem[STORE_PROBLEM_BYTES])
{
	struct part_file scratch = {.path = NULL};
	struct snapshot_status found;
	enum err e;

	problem[0] = 0;
	e = write_scratch(data_dir, &scratch, problem);
	if (!e)
		e = store_snapshot_status(scratch.path, &found, problem);
	if (!e) {
		int file = scratch_detach(&scratch);

		e = send_file(file, fd, name, problem);
		close(file);
	}
	scratch_close(&scratch);
	if (e)
		return explain(e, data_dir, name, problem);
	if (!is_null_device(fd))
		datadir_mark_backup(data_dir);
	*ret_status = found;
	return ERR_OK;
}
