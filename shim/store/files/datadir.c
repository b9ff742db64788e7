/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/files/datadir.h"

#include "shim/base/replace_file.h"
#include "shim/store/db/schema.h"
#include "shim/store/internal.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define BACKUP_MARK_NAME "last-backup"

char *datadir_path(const char *data_dir, const char *name)
{
	char *path;

	return asprintf(&path, "%s/%s", data_dir, name) < 0 ? NULL : path;
}

static int make_parents(char *path)
{
	for (char *slash = strchr(path + 1, '/'); slash; slash = strchr(slash + 1, '/')) {
		*slash = 0;
		if (mkdir(path, 0700) && errno != EEXIST)
			return -1;
		*slash = '/';
	}
	return mkdir(path, 0700) && errno != EEXIST ? -1 : 0;
}

static enum err make_directory(const char *data_dir, char *problem)
{
	struct stat stat_buffer;
	char *path = strdup(data_dir);
	int failed;

	if (!path)
		return fault(ERR_NOMEM, "a path");
	failed = make_parents(path) ? errno : 0;
	if (failed)
		problem_say(problem, ERR_STORAGE,
			    "cannot create --data-dir %s: %s: %s. Create it manually, or choose "
			    "another directory",
			    data_dir, path, strerror(failed));
	free(path);
	if (failed)
		return ERR_STORAGE;
	if (stat(data_dir, &stat_buffer))
		return problem_say(
			problem, ERR_STORAGE,
			"cannot access --data-dir %s: %s. Check its owner and permissions",
			data_dir, strerror(errno));
	if (!S_ISDIR(stat_buffer.st_mode))
		return problem_say(problem, ERR_STORAGE,
				   "cannot use --data-dir %s: it is not a directory. Specify a "
				   "directory, or a path that does not exist yet",
				   data_dir);
	return ERR_OK;
}

/* A file system may know no sync of folders, and a folder above ours may be closed to us: then its
 * owner made it. */
static enum err sync_one(const char *path, char *problem)
{
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int failed;

	if (fd < 0 && errno != EIO && errno != EMFILE && errno != ENFILE && errno != ENOMEM)
		return ERR_OK;
	failed = fd < 0 || (fsync(fd) && errno != EINVAL && errno != ENOTSUP) ? errno : 0;
	if (fd >= 0)
		close(fd);
	return failed ? problem_say(
				problem,
				fault(ERR_STORAGE, "cannot fsync %s: %s", path, strerror(failed)),
				"cannot fsync %s: %s. Check the disk", path, strerror(failed))
		      : ERR_OK;
}

enum err datadir_sync(const char *data_dir, char problem[STORE_PROBLEM_BYTES])
{
	char *path = strdup(data_dir);
	enum err e = path ? ERR_OK : fault(ERR_NOMEM, "a path");

	while (!e && *path) {
		char *slash;

		e = sync_one(path, problem);
		slash = strrchr(path, '/');
		if (slash == path && path[1])
			path[1] = 0; /* the root comes last */
		else if (slash)
			*slash = 0;
		else
			break;
	}
	if (!e && data_dir[0] != '/')
		e = sync_one(".", problem);
	free(path);
	return e;
}

/* etcd keeps its files under member/: mixing the two would make one of them useless. */
static enum err refuse_etcd(const char *data_dir, char *problem)
{
	char *member = datadir_path(data_dir, "member/snap/db");
	bool is_etcd;

	if (!member)
		return fault(ERR_NOMEM, "a path");
	is_etcd = access(member, F_OK) == 0;
	free(member);
	return is_etcd ? problem_say(problem, ERR_STORAGE,
				     "cannot use --data-dir %s: it contains etcd data. Choose "
				     "another directory, and copy the data with `kedge import FILE "
				     "--data-dir DIR`",
				     data_dir)
		       : ERR_OK;
}

void datadir_backup_places(const char *data_dir, char ret_places[BACKUP_PLACES_BYTES])
{
	char *path = datadir_path(data_dir, BACKUP_MARK_NAME);
	int fd = path ? open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC) : -1;
	ssize_t size = fd < 0 ? 0 : read(fd, ret_places, BACKUP_PLACES_BYTES - 1);

	ret_places[size > 0 ? size : 0] = 0;
	if (fd >= 0)
		close(fd);
	free(path);
}

void datadir_mark_backup_at(const char *data_dir, const char *places)
{
	char *path = datadir_path(data_dir, BACKUP_MARK_NAME);
	struct stat owner;
	int fd;

	if (!path)
		return;
	unlink(path); /* it may be another user's */
	fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	free(path);
	if (fd < 0)
		return;
	if (!stat(data_dir, &owner))
		file_set_owner(fd, &owner);
	dprintf(fd, "%s", places);
	close(fd);
}

void datadir_mark_backup(const char *data_dir)
{
	char places[BACKUP_PLACES_BYTES];

	datadir_backup_places(data_dir, places);
	datadir_mark_backup_at(data_dir, places);
}

int64_t datadir_backup_s(const char *data_dir)
{
	char *path = datadir_path(data_dir, BACKUP_MARK_NAME);
	struct stat mark = {0};

	if (path && stat(path, &mark))
		mark = (struct stat){0};
	free(path);
	return mark.st_mtim.tv_sec;
}

static enum err locked_by_other(const char *data_dir, int fd, char *problem)
{
	char pid[32] = "";
	ssize_t bytes = pread(fd, pid, sizeof(pid) - 1, 0);

	pid[bytes > 0 ? bytes : 0] = 0;
	pid[strcspn(pid, "\n")] = 0;
	return problem_say(problem, ERR_STORAGE,
			   "cannot use --data-dir %s: it is " DATADIR_IN_USE " (pid %s). "
			   "Stop that server, or choose another directory",
			   data_dir, *pid ? pid : "unknown");
}

/* Linux makes a file system read-only after errors of the disk below it. */
static const char *open_mend(int error)
{
	return error == EROFS ? "Look for disk errors in dmesg, check the file system, then mount "
				"it read-write"
			      : "Check the owner and permissions of the directory";
}

enum err datadir_remove_stray_links(const char *db_path, char problem[STORE_PROBLEM_BYTES])
{
	static const char *const suffixes[] = {"-shm", "-wal"};
	char path[PATH_MAX + 8];
	struct stat file;

	if (!lstat(db_path, &file))
		return ERR_OK;
	if (errno != ENOENT)
		return problem_say(problem, ERR_STORAGE, "cannot access %s: %s", db_path,
				   strerror(errno));
	for (size_t i = 0; i < sizeof(suffixes) / sizeof(*suffixes); i++) {
		snprintf(path, sizeof(path), "%s%s", db_path, suffixes[i]);
		if (lstat(path, &file) ? errno != ENOENT
				       : S_ISREG(file.st_mode) && file.st_nlink > 1 && unlink(path))
			return problem_say(problem, ERR_STORAGE, "cannot remove %s: %s", path,
					   strerror(errno));
	}
	return ERR_OK;
}

enum err datadir_lock(const char *data_dir, int *ret_lock_fd, char problem[STORE_PROBLEM_BYTES])
{
	char *path = NULL, db_path[PATH_MAX];
	int fd = -1;
	enum err e = make_directory(data_dir, problem);

	if (!e)
		e = refuse_etcd(data_dir, problem);
	if (e)
		return e;
	path = datadir_path(data_dir, STORE_LOCK_NAME);
	if (!path)
		return fault(ERR_NOMEM, "a path");
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0)
		e = problem_say(problem, ERR_STORAGE, "cannot open %s: %s. %s", path,
				strerror(errno), open_mend(errno));
	else if (flock(fd, LOCK_EX | LOCK_NB))
		e = errno == EWOULDBLOCK ? locked_by_other(data_dir, fd, problem)
					 : problem_say(problem, ERR_STORAGE, "cannot lock %s: %s",
						       path, strerror(errno));
	else if ((ftruncate(fd, 0) || dprintf(fd, "%ld\n", (long)getpid()) < 0) &&
		 errno != ENOSPC && errno != EDQUOT) /* The process ID is only for messages. */
		e = problem_say(problem, ERR_STORAGE, "cannot write %s: %s", path, strerror(errno));
	free(path);
	snprintf(db_path, sizeof(db_path), "%s/" STORE_DB_NAME, data_dir);
	if (!e)
		e = datadir_remove_stray_links(db_path, problem);
	if (e && fd >= 0)
		close(fd);
	if (!e)
		*ret_lock_fd = fd;
	return e;
}

void datadir_unlock(int lock_fd)
{
	if (lock_fd >= 0)
		close(lock_fd);
}

/* SQLite would create a WAL with the same mode, which would block the next start too. */
enum err datadir_check_writable(const char *db_path, char problem[STORE_PROBLEM_BYTES])
{
	if (!faccessat(AT_FDCWD, db_path, R_OK | W_OK, AT_EACCESS) || errno != EACCES)
		return ERR_OK;
	return problem_say(problem, ERR_STORAGE,
			   "cannot open %s for reading and writing: %s. Check the owner and "
			   "permissions of the file",
			   db_path, strerror(errno));
}
