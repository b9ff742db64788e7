/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/file.h"

#include "shim/base/replace_file.h"
#include "shim/base/user_path.h"
#include "shim/store/files/datadir.h"
#include "sync/enrol/problem.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

#define FOLDER_NAME "sync"
#define LOCK_NAME "enrol.lock"
#define LOCK_POLL_MS 5

static enum err cannot(char problem[ENROL_PROBLEM_BYTES], const char *what, const char *path,
		       int number)
{
	return problem_say(problem, fault(ERR_STORAGE, "%s %s: %s", what, path, strerror(number)),
			   "cannot %s %.200s: %s. Check the disk, and the owner and permissions of "
			   "the directory",
			   what, path, strerror(number));
}

/* --- the folder ------------------------------------------------------------------------------- */

char *path_join(const char *folder, const char *name, char ret_path[PATH_BYTES])
{
	snprintf(ret_path, PATH_BYTES, "%s/%s", folder, name);
	return ret_path;
}

char *folder_of(const char *data_dir, char ret_folder[PATH_BYTES])
{
	return path_join(data_dir, FOLDER_NAME, ret_folder);
}

static bool make_parents(const char *folder)
{
	char path[PATH_BYTES];

	path_join(folder, "", path);
	for (char *slash = strchr(path + 1, '/'); slash; slash = strchr(slash + 1, '/')) {
		*slash = 0;
		if (mkdir(path, 0700) && errno != EEXIST)
			return false;
		*slash = '/';
	}
	return true;
}

static enum err find_data_dir(const char *data_dir, bool make, struct stat *ret_report,
			      char problem[ENROL_PROBLEM_BYTES])
{
	if (make && !make_parents(data_dir))
		return cannot(problem, "create the directory", data_dir, errno);
	if (stat(data_dir, ret_report) && errno != ENOENT)
		return cannot(problem, "access", data_dir, errno);
	if (access(data_dir, F_OK))
		return problem_say(problem, ERR_MALFORMED,
				   "the data directory %.300s does not exist. Check --data-dir",
				   data_dir);
	if (!S_ISDIR(ret_report->st_mode))
		return problem_say(problem, ERR_MALFORMED,
				   "%.300s is not a directory. Check --data-dir", data_dir);
	return ERR_OK;
}

static enum err make_folder(const char *folder, const struct stat *data_dir,
			    char problem[ENROL_PROBLEM_BYTES])
{
	enum err e = ERR_OK;
	int fd;

	if (mkdir(folder, 0700))
		return errno == EEXIST ? ERR_OK
				       : cannot(problem, "create the directory", folder, errno);
	fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0 || !file_set_owner(fd, data_dir))
		e = cannot(problem, "set the owner of the directory", folder, errno);
	if (fd >= 0)
		close(fd);
	return e ? e : datadir_sync(folder, problem);
}

enum err folder_make(const char *data_dir, bool with_data_dir, char ret_folder[PATH_BYTES],
		     char problem[ENROL_PROBLEM_BYTES])
{
	struct stat report = {0};
	enum err e = find_data_dir(data_dir, with_data_dir, &report, problem);

	return e ? e : make_folder(folder_of(data_dir, ret_folder), &report, problem);
}

static bool wait_for_lock(int fd)
{
	struct timespec pause = {.tv_nsec = LOCK_POLL_MS * 1000000L};

	for (int waited_ms = 0; flock(fd, LOCK_EX | LOCK_NB); waited_ms += LOCK_POLL_MS) {
		if (errno != EWOULDBLOCK || waited_ms >= ENROL_LOCK_WAIT_MS)
			return false;
		nanosleep(&pause, NULL);
	}
	return true;
}

/* Opens a file for writing, as its folder's owner's. */
static int make_file(const char *folder, const char *path, int flags)
{
	struct stat owner;
	int fd = open(path, flags | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);

	if (fd < 0)
		return -1;
	if (!stat(folder, &owner) && file_set_owner(fd, &owner))
		return fd;
	close(fd);
	return -1;
}

enum err folder_lock(const char *folder, int *ret_lock, char problem[ENROL_PROBLEM_BYTES])
{
	char path[PATH_BYTES];
	int fd = make_file(folder, path_join(folder, LOCK_NAME, path), O_RDWR);

	if (fd < 0)
		return cannot(problem, "open", path, errno);
	if (wait_for_lock(fd)) {
		*ret_lock = fd;
		return ERR_OK;
	}
	close(fd);
	return problem_say(problem, ERR_BUSY,
			   "cannot lock %.200s: another process has held the lock for %d s. Find "
			   "that process with `fuser %.200s`, then try again",
			   path, ENROL_LOCK_WAIT_MS / 1000, path);
}

void folder_unlock(int lock)
{
	close(lock);
}

/* --- files ------------------------------------------------------------------------------------ */

static enum err read_all(int fd, const char *path, struct buffer *contents,
			 char problem[ENROL_PROBLEM_BYTES])
{
	uint8_t run[16 * KIB];
	ssize_t size;
	enum err e = ERR_OK;

	while (!e && (size = read(fd, run, sizeof(run))) > 0)
		if (!buffer_append(contents, bytes_of(run, (size_t)size)))
			e = problem_say(problem, ERR_DAMAGED,
					"%.200s is corrupt: the file is larger than %zu bytes. "
					"Restore it from a backup",
					path, contents->bytes_max);
	if (!e && size < 0)
		e = cannot(problem, "read", path, errno);
	OPENSSL_cleanse(run, sizeof(run));
	return e;
}

enum err file_read(const char *folder, const char *name, struct buffer *contents, bool *ret_found,
		   char problem[ENROL_PROBLEM_BYTES])
{
	char path[PATH_BYTES];
	int fd = open(path_join(folder, name, path), O_RDONLY | O_CLOEXEC);
	enum err e;

	*ret_found = fd >= 0;
	if (fd < 0)
		return errno == ENOENT || errno == ENOTDIR ? ERR_OK
							   : cannot(problem, "open", path, errno);
	e = read_all(fd, path, contents, problem);
	close(fd);
	return e;
}

/* A file system may know no sync of folders. */
static enum err sync_folder(const char *folder, char problem[ENROL_PROBLEM_BYTES])
{
	if (directory_sync(folder) || errno == EINVAL || errno == ENOTSUP)
		return ERR_OK;
	return cannot(problem, "sync", folder, errno);
}

enum err file_replace(const char *folder, const char *name, struct bytes contents,
		      char problem[ENROL_PROBLEM_BYTES])
{
	char path[PATH_BYTES];
	struct stat owner;
	const struct file_replacement file = {.path = path_join(folder, name, path),
					      .suffix = ".new",
					      .mode = 0600,
					      .owner = &owner};

	if (stat(folder, &owner) || !replace_file(&file, contents))
		return cannot(problem, "write", path, errno);
	return sync_folder(folder, problem);
}

enum err file_remove(const char *folder, const char *name, char problem[ENROL_PROBLEM_BYTES])
{
	char path[PATH_BYTES];

	if (unlink(path_join(folder, name, path)) && errno != ENOENT)
		return cannot(problem, "remove", path, errno);
	return sync_folder(folder, problem);
}

/* --- looks ------------------------------------------------------------------------------------ */

bool file_exists(const char *folder, const char *name)
{
	char path[PATH_BYTES];

	return user_path_may_exist(path_join(folder, name, path));
}

void file_look(const char *folder, const char *name, struct file_look *ret_report)
{
	char path[PATH_BYTES];
	struct timespec now = {0};
	struct stat found;

	*ret_report = (struct file_look){0};
	clock_gettime(CLOCK_REALTIME, &now);
	if (!stat(path_join(folder, name, path), &found))
		*ret_report = (struct file_look){
			.modified = found.st_mtim,
			.changed = found.st_ctim,
			.size = found.st_size,
			.inode = found.st_ino,
			/* By whatever date: the next change gets another time. */
			.is_settled = llabs(now.tv_sec - found.st_ctim.tv_sec) > 1,
		};
}

static bool same_time(struct timespec a, struct timespec b)
{
	return a.tv_sec == b.tv_sec && a.tv_nsec == b.tv_nsec;
}

bool file_is_same(const struct file_look *before, const struct file_look *now)
{
	return before->is_settled && same_time(before->modified, now->modified) &&
	       same_time(before->changed, now->changed) && before->size == now->size &&
	       before->inode == now->inode;
}

void secret_fini(struct buffer *buffer)
{
	if (buffer->data)
		OPENSSL_cleanse(buffer->data, BUFFER_HEADROOM + buffer->capacity);
	buffer_fini(buffer);
}
