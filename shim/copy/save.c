/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/copy/save.h"

#include "shim/copy/part.h"
#include "shim/copy/shell.h"
#include "shim/store/backup.h"
#include "shim/store/datadir.h"
#include "shim/store/room.h"
#include "shim/store/schema.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* The folder that the file is to be in. */
static const char *folder_of(const char *path, char *folder, size_t folder_bytes)
{
	const char *slash = strrchr(path, '/');

	if (!slash)
		return ".";
	snprintf(folder, folder_bytes, "%.*s", slash == path ? 1 : (int)(slash - path), path);
	return folder;
}

/* A backup disk that is not mounted is noticed before anything is read. */
static enum err check_folder(const char *path, char *problem)
{
	char room[4096];
	const char *folder = folder_of(path, room, sizeof(room));

	if (!access(folder, W_OK | X_OK))
		return ERR_OK;
	return schema_problem(problem, ERR_STORAGE,
			      "%s cannot be written: %s: %s; is the disk for it mounted?", path,
			      folder, strerror(errno));
}

static enum err explain(enum err e, const char *data_dir, const char *path, char *problem)
{
	char room[4096], words[128];

	if (!e || problem[0])
		return e;
	if (e != ERR_NO_SPACE)
		return schema_problem(
			problem, e, "%s/" STORE_DB_NAME " could not be copied to %s: %s, see above",
			data_dir, path, err_text(e));
	room_words(folder_of(path, room, sizeof(room)), words, sizeof(words));
	return schema_problem(
		problem, e,
		"%s cannot be written: its disk is full, or the quota on it (without it"
		" %s); the server is not concerned",
		path, words);
}

static enum err write_part(const char *data_dir, const char *path, struct part *part, char *problem)
{
	struct shell shell;
	enum err e = shell_open(&shell, data_dir, problem);

	if (!e && (e = part_open(part, path)) == ERR_BUSY)
		schema_problem(problem, e, "%s" PART_ENDING " is another run's: wait for its end",
			       path);
	if (!e)
		e = backup_write(shell.store.index, &shell.conn, part->path);
	shell_close(&shell);
	return e ? e : part_settle(part);
}

/* What cannot be read back is no snapshot: it is better missed now than on the day it is needed. */
static enum err read_back(const struct part *part, const char *path,
			  struct snapshot_status *ret_status, char *problem)
{
	char why[STORE_PROBLEM_BYTES];
	enum err e = store_snapshot_status(part->path, ret_status, why);

	return e ? schema_problem(problem, e,
				  "%s is as it was, for the new snapshot cannot be read back (%s):"
				  " look at its disk",
				  path, err_text(e))
		 : ERR_OK;
}

enum err save_snapshot(const char *data_dir, const char *path, struct snapshot_status *ret_status,
		       char problem[STORE_PROBLEM_BYTES])
{
	struct part part = {.path = NULL};
	struct snapshot_status found;
	char room[4096];
	enum err e;

	problem[0] = 0;
	e = check_folder(path, problem);
	if (e)
		return e;
	part_remove_left(folder_of(path, room, sizeof(room)), "*" PART_ENDING);
	e = write_part(data_dir, path, &part, problem);
	if (!e)
		e = read_back(&part, path, &found, problem);
	if (!e)
		e = part_finish(part.path, path);
	part_close(&part);
	if (e)
		return explain(e, data_dir, path, problem);
	datadir_mark_backup(data_dir);
	*ret_status = found;
	return ERR_OK;
}

enum err store_snapshot_save(const char *data_dir, const char *path,
			     char problem[STORE_PROBLEM_BYTES])
{
	struct snapshot_status found;

	return save_snapshot(data_dir, path, &found, problem);
}
