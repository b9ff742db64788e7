/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/user_path.h"

#include "shim/base/log.h"

#include <errno.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#define LINKS_MAX 40 /* the limit of Linux */
#define SET_ASIDE_MAX 1000

static bool fail(int error)
{
	errno = error;
	return false;
}

const char *user_path_directory(const char *path, char ret_directory[PATH_MAX])
{
	const char *slash = strrchr(path, '/');

	if (!slash)
		return ".";
	snprintf(ret_directory, PATH_MAX, "%.*s", slash == path ? 1 : (int)(slash - path), path);
	return ret_directory;
}

/* --- symbolic links --------------------------------------------------------------------------- */

static enum user_path_kind kind_of(mode_t mode)
{
	if (S_ISREG(mode))
		return USER_PATH_FILE;
	if (S_ISDIR(mode))
		return USER_PATH_DIRECTORY;
	if (S_ISSOCK(mode))
		return USER_PATH_SOCKET;
	return S_ISBLK(mode) ? USER_PATH_BLOCK_DEVICE : USER_PATH_STREAM;
}

/* A link in /proc/PID/fd stands for an open file, and its text need not be a path. */
static bool is_descriptor(const char *link)
{
	char directory[PATH_MAX];
	struct statfs system;

	return !statfs(user_path_directory(link, directory), &system) &&
	       system.f_type == PROC_SUPER_MAGIC;
}

static enum user_path_kind descriptor_kind(const char *link)
{
	struct stat status;

	if (stat(link, &status))
		return USER_PATH_ERROR;
	return S_ISREG(status.st_mode) ? USER_PATH_STREAM : kind_of(status.st_mode);
}

static bool may_follow(const char *link, uid_t owner)
{
	const mode_t shared = S_ISVTX | S_IWOTH;
	char directory[PATH_MAX];
	struct stat status;

	if (stat(user_path_directory(link, directory), &status))
		return false;
	return (status.st_mode & shared) != shared || owner == geteuid() ||
	       owner == status.st_uid || fail(EACCES);
}

/* Replaces the path of a link with the path of its target. */
static bool follow(char path[PATH_MAX])
{
	char text[PATH_MAX];
	ssize_t size = readlink(path, text, sizeof(text));
	const char *slash = strrchr(path, '/');
	size_t kept;

	if (size <= 0)
		return false;
	kept = slash && text[0] != '/' ? (size_t)(slash - path) + 1 : 0;
	if (kept + (size_t)size >= PATH_MAX)
		return fail(ENAMETOOLONG);
	memcpy(path + kept, text, (size_t)size);
	path[kept + (size_t)size] = 0;
	return true;
}

enum user_path_kind user_path_resolve(const char *path, char ret_target[PATH_MAX])
{
	if (snprintf(ret_target, PATH_MAX, "%s", path) >= PATH_MAX) {
		errno = ENAMETOOLONG;
		return USER_PATH_ERROR;
	}
	for (int links = 0; links <= LINKS_MAX; links++) {
		struct stat status;

		if (lstat(ret_target, &status))
			return errno == ENOENT && path[0] ? USER_PATH_MISSING : USER_PATH_ERROR;
		if (!S_ISLNK(status.st_mode))
			return kind_of(status.st_mode);
		if (is_descriptor(ret_target))
			return descriptor_kind(ret_target);
		if (!may_follow(ret_target, status.st_uid) || !follow(ret_target))
			return USER_PATH_ERROR;
	}
	errno = ELOOP;
	return USER_PATH_ERROR;
}

const char *user_path_kind_text(enum user_path_kind kind)
{
	static const char *const texts[] = {
		[USER_PATH_ERROR] = "inaccessible",
		[USER_PATH_MISSING] = "missing",
		[USER_PATH_FILE] = "a regular file",
		[USER_PATH_STREAM] = "a pipe or a device",
		[USER_PATH_DIRECTORY] = "a directory",
		[USER_PATH_SOCKET] = "a socket",
		[USER_PATH_BLOCK_DEVICE] = "a block device",
	};

	return texts[kind];
}

/* --- names ------------------------------------------------------------------------------------ */

/* Whether a failed lookup shows that this process can reach no file by that name. */
static bool is_absent(int error)
{
	return error == ENOENT || error == ENOTDIR || error == EACCES || error == ELOOP ||
	       error == ENAMETOOLONG;
}

bool user_path_may_exist(const char *path)
{
	return !access(path, F_OK) || !is_absent(errno);
}

bool user_path_exists(const char *path)
{
	struct stat status;

	return !lstat(path, &status) || !is_absent(errno);
}

bool user_path_is_free_or(const char *path, mode_t type)
{
	struct stat status;

	if (lstat(path, &status))
		return is_absent(errno);
	return (status.st_mode & S_IFMT) == type || fail(EEXIST);
}

bool user_path_remove(const char *path, mode_t type)
{
	return user_path_is_free_or(path, type) && (!unlink(path) || errno == ENOENT);
}

bool user_path_set_aside(const char *path)
{
	char kept[PATH_MAX];

	if (!user_path_exists(path))
		return true;
	for (int number = 1; number <= SET_ASIDE_MAX; number++) {
		if (snprintf(kept, sizeof(kept), "%s.replaced-%d", path, number) >= PATH_MAX)
			return fail(ENAMETOOLONG);
		if (user_path_exists(kept))
			continue;
		if (rename(path, kept))
			return false;
		log_warn("renamed an existing file because kedge needs its name",
			 LOG_STRING("file", path), LOG_STRING("renamed-to", kept));
		return true;
	}
	return fail(EEXIST);
}

char *user_path_join(char ret_path[PATH_MAX], const char *directory, const char *name)
{
	if (snprintf(ret_path, PATH_MAX, "%s/%s", directory, name) >= PATH_MAX)
		ret_path[0] = 0;
	return ret_path;
}
