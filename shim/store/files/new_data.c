/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/files/new_data.h"

#include "shim/store/files/data_files.h"
#include "shim/store/files/datadir.h"
#include "shim/store/internal.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* More than any store writes between a copy of it and its end: a year at 30 writes per second. */
#define BUMP_DEFAULT INT64_C(1000000000)

#define PART_NAME STORE_DB_NAME FRESH_PART

/* --- the folder ------------------------------------------------------------------------------- */

/* A member of a pair keeps its identity, so that a snapshot can be restored for the whole pair. */
static bool may_remain(const char *data_dir, const char *name)
{
	const struct data_file *file = data_file_find(name);

	if (!file)
		return !strcmp(name, ".") || !strcmp(name, "..") || !strcmp(name, "lost+found");
	return !(file->flags & FILE_IN_USE) ||
	       (!strcmp(name, "sync") && data_roles_of(data_dir).is_member);
}

static enum err folder_check_empty(struct new_data *data, char *problem)
{
	DIR *folder = opendir(data->data_dir);
	const struct dirent *entry;
	enum err e = ERR_OK;

	if (!folder)
		return problem_say(problem, ERR_STORAGE,
				   "cannot use %s as a data directory: %s. Specify a directory "
				   "that is empty or does not exist",
				   data->data_dir, strerror(errno));
	while (!e && (errno = 0, entry = readdir(folder))) {
		if (!strcmp(entry->d_name, PART_NAME))
			data->found_part = true;
		else if (!may_remain(data->data_dir, entry->d_name))
			e = problem_say(problem, ERR_STORAGE,
					"cannot use %s: the directory is not empty (it contains "
					"%s), so nothing was written. Specify a directory that "
					"is empty or does not exist, or move the old data away",
					data->data_dir, entry->d_name);
	}
	if (!e && errno)
		e = problem_say(problem, ERR_STORAGE, "cannot list %s: %s. Check the disk",
				data->data_dir, strerror(errno));
	closedir(folder);
	return e;
}

static enum err folder_prepare(struct new_data *data, char *problem)
{
	if (!mkdir(data->data_dir, 0700)) {
		data->made = true;
		return ERR_OK;
	}
	if (errno != EEXIST)
		return problem_say(problem, ERR_STORAGE,
				   "cannot create %s: %s. Create the parent directory, or check "
				   "its owner and permissions",
				   data->data_dir, strerror(errno));
	return folder_check_empty(data, problem);
}

/* The folder was made, or is there and empty. */
static enum err owner_find(struct new_data *data)
{
	char *path = datadir_path(data->data_dir, data->made ? ".." : ".");
	struct stat status;
	int failed;

	if (!path)
		return fault(ERR_NOMEM, "no memory for a directory name");
	failed = stat(path, &status);
	free(path);
	if (failed)
		return fault(ERR_STORAGE, "cannot access %s: %s", data->data_dir, strerror(errno));
	data->owner = status.st_uid;
	data->group = status.st_gid;
	return ERR_OK;
}

static enum err give(const struct new_data *data, const char *path)
{
	if (geteuid() || !chown(path, data->owner, data->group))
		return ERR_OK;
	return fault(ERR_STORAGE, "cannot change the owner of %s to the owner of its directory: %s",
		     path, strerror(errno));
}

static enum err give_all(const struct new_data *data)
{
	char *lock_path = datadir_path(data->data_dir, STORE_LOCK_NAME);
	enum err e = lock_path ? give(data, lock_path)
			       : fault(ERR_NOMEM, "no memory for the name of a file");

	free(lock_path);
	if (!e)
		e = give(data, data->file.part_path);
	return e || !data->made ? e : give(data, data->data_dir);
}

/* So that no server starts here meanwhile, whose database would then be replaced.  The second look
 * is for one that was quicker; the first for folders of others, in which nothing is to be left. */
static enum err folder_lock(struct new_data *data, char *problem)
{
	enum err e = datadir_lock(data->data_dir, &data->lock_fd, problem);

	return e ? e : folder_check_empty(data, problem);
}

/* The folder itself may be new, or made by one that was cut off: its name must be durable, too. */
static enum err folder_parent_sync(const char *data_dir)
{
	char *parent = NULL;
	enum err e;

	if (asprintf(&parent, "%s/..", data_dir) < 0)
		return fault(ERR_NOMEM, "no memory for a directory name");
	e = folder_sync(parent);
	free(parent);
	return e;
}

/* --- its database ----------------------------------------------------------------------------- */

static enum err file_open(struct new_data *data)
{
	struct store_identity identity;
	char *db_path;
	enum err e = schema_identity_new(&identity);

	if (e)
		return e;
	db_path = datadir_path(data->data_dir, STORE_DB_NAME);
	if (!db_path)
		return fault(ERR_NOMEM, "no memory for the name of a file");
	e = fresh_open(&data->file, db_path, &identity);
	free(db_path);
	return e;
}

enum err new_data_open(struct new_data *data, const char *data_dir,
		       char problem[STORE_PROBLEM_BYTES])
{
	enum err e;

	*data = (struct new_data){.data_dir = strdup(data_dir), .lock_fd = -1};
	if (!data->data_dir)
		return fault(ERR_NOMEM, "no memory for a directory name");
	e = folder_prepare(data, problem);
	if (!e)
		e = folder_lock(data, problem);
	data->is_beginning = !e;
	if (!e)
		e = owner_find(data);
	if (!e)
		e = file_open(data);
	if (e)
		new_data_fini(data);
	return e;
}

enum err new_data_head(int64_t source_revision, int64_t bump, int64_t *ret_head,
		       char problem[STORE_PROBLEM_BYTES])
{
	bump = bump ? bump : BUMP_DEFAULT;
	if (bump < 0)
		return problem_say(problem, ERR_STORAGE,
				   "cannot bump the revision by %lld: revisions must never be "
				   "reused. Specify a positive number",
				   (long long)bump);
	if (bump > REV_MAIN_MAX || source_revision > REV_MAIN_MAX - bump)
		return problem_say(problem, ERR_STORAGE,
				   "cannot bump revision %lld by %lld: the result would exceed "
				   "the maximum of %lld. Specify a smaller number",
				   (long long)source_revision, (long long)bump,
				   (long long)REV_MAIN_MAX);
	*ret_head = source_revision + bump;
	return ERR_OK;
}

enum err new_data_finish(struct new_data *data, int64_t head, int64_t compacted)
{
	struct conn *conn = &data->file.conn;
	enum err e = conn_setting_set(conn, SETTING_HEAD, head);

	if (!e && compacted != NEVER_COMPACTED)
		e = conn_setting_set(conn, SETTING_COMPACTED, compacted);
	if (!e && compacted != NEVER_COMPACTED)
		e = conn_setting_set(conn, SETTING_SWEPT, compacted);
	if (!e)
		e = give_all(data);
	if (!e)
		e = fresh_finish(&data->file);
	if (!e)
		e = folder_parent_sync(data->data_dir);
	data->is_beginning = e != ERR_OK;
	return e;
}

/* The folder was empty, so what is in it is ours to take away. */
static void take_away(const struct new_data *data)
{
	char *db_path = datadir_path(data->data_dir, STORE_DB_NAME);
	char *lock_path = datadir_path(data->data_dir, STORE_LOCK_NAME);

	if (db_path)
		unlink(db_path);
	if (lock_path)
		unlink(lock_path);
	if (data->made)
		rmdir(data->data_dir);
	free(db_path);
	free(lock_path);
}

void new_data_fini(struct new_data *data)
{
	if (!data->data_dir)
		return;
	fresh_fini(&data->file);
	if (data->is_beginning)
		take_away(data);
	datadir_unlock(data->lock_fd);
	free(data->data_dir);
	*data = (struct new_data){.data_dir = NULL};
}
