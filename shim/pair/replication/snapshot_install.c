/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/replication/snapshot_install.h"

#include "shim/base/log.h"
#include "shim/base/loss_note.h"
#include "shim/base/problem.h"
#include "shim/base/user_path.h"
#include "shim/store/files/backup.h"
#include "shim/store/files/datadir.h"
#include "shim/store/files/seen.h"
#include "shim/store/files/set_aside.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* The files that belong to the old database, including its highest published revision. */
static const char *const former[] = {STORE_DB_NAME "-wal", STORE_DB_NAME "-shm", SEEN_NAME};

static enum err cannot(const char *path, char *problem)
{
	return problem_say(problem, ERR_STORAGE,
			   "cannot install the copy of the leader's database: %s: %s", path,
			   strerror(errno));
}

static enum err remove_former(const char *data_dir, char *problem)
{
	for (size_t i = 0; i < sizeof(former) / sizeof(*former); i++) {
		char *path = datadir_path(data_dir, former[i]);
		bool ok = path && (!unlink(path) || errno == ENOENT);
		enum err e = ok ? ERR_OK : cannot(former[i], problem);

		free(path);
		if (e)
			return e;
	}
	loss_note_forget_database(data_dir);
	return datadir_sync(data_dir, problem);
}

/* The copy is renamed last, so an interrupted installation is repeated from the start. */
static enum err replace(const char *data_dir, const char *copy, char *problem)
{
	char *db = datadir_path(data_dir, STORE_DB_NAME);
	enum err e = db ? remove_former(data_dir, problem) : fault(ERR_NOMEM, "a path");

	if (!e && rename(copy, db))
		e = cannot(copy, problem);
	if (!e)
		e = datadir_sync(data_dir, problem);
	free(db);
	if (!e)
		log_info("pair: replaced the database with the copy from the leader");
	return e;
}

static enum err keep_former(const char *data_dir, char *problem)
{
	char path[PATH_MAX];
	enum err e = set_aside_path(data_dir, "left", path, problem);

	if (!e)
		e = set_aside_database(data_dir, path, problem);
	if (!e)
		log_info("pair: kept the database from before this member joined",
			 LOG_STRING("file", path));
	return e;
}

bool snapshot_install_is_due(const char *data_dir)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/" COPY_NAME, data_dir);
	return !access(path, F_OK);
}

bool snapshot_install_may_be_due(const char *data_dir)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/" COPY_NAME, data_dir);
	return user_path_may_exist(path);
}

enum err snapshot_install(const char *data_dir, bool keeps_former,
			  char problem[STORE_PROBLEM_BYTES])
{
	char *copy = datadir_path(data_dir, COPY_NAME);
	int lock_fd = -1;
	enum err e;

	if (!copy)
		return fault(ERR_NOMEM, "a path");
	if (access(copy, F_OK)) {
		/* A later start would install an overlooked copy over newer data. */
		e = errno == ENOENT ? ERR_OK : cannot(copy, problem);
		free(copy);
		return e;
	}
	e = datadir_lock(data_dir, &lock_fd, problem);
	if (!e && keeps_former)
		e = keep_former(data_dir, problem);
	if (!e)
		e = replace(data_dir, copy, problem);
	datadir_unlock(lock_fd);
	free(copy);
	return e;
}
