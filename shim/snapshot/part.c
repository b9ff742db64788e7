/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/snapshot/part.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* The lock covers a byte far from the data and from SQLite's locks.  On a network file system,
 * flock() would conflict with those locks. */
#define LOCKED_BYTE (INT64_C(1) << 62)

/* Also succeeds if the file system does not support locks. */
static bool lock(int fd)
{
	struct flock byte = {.l_type = F_WRLCK, .l_start = LOCKED_BYTE, .l_len = 1};

	return !fcntl(fd, F_OFD_SETLK, &byte) || (errno != EAGAIN && errno != EACCES);
}

static bool has_name(int fd, int folder, const char *name)
{
	struct stat held, named;

	return !fstat(fd, &held) && !fstatat(folder, name, &named, AT_SYMLINK_NOFOLLOW) &&
	       held.st_dev == named.st_dev && held.st_ino == named.st_ino;
}

/* Also removes a file that cannot be opened.  If its writer is still running, that writer fails and
 * replaces nothing. */
static void remove_if_left(int folder, const char *name)
{
	struct stat status;
	int fd;

	if (fstatat(folder, name, &status, AT_SYMLINK_NOFOLLOW) || !S_ISREG(status.st_mode))
		return;
	fd = openat(folder, name, O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0 ? errno != ENOENT : lock(fd) && has_name(fd, folder, name))
		unlinkat(folder, name, 0);
	if (fd >= 0)
		close(fd);
}

void part_remove_left(const char *folder, const char *pattern)
{
	DIR *entries = opendir(folder);
	const struct dirent *entry;

	if (!entries)
		return;
	while ((entry = readdir(entries)))
		if (!fnmatch(pattern, entry->d_name, 0))
			remove_if_left(dirfd(entries), entry->d_name);
	closedir(entries);
}

static enum err failed(const char *path, const char *doing)
{
	if (errno == ENOSPC || errno == EDQUOT)
		return ERR_NO_SPACE;
	return fault(ERR_STORAGE, "cannot %s %s: %s", doing, path, strerror(errno));
}

enum err part_open(struct part_file *part, const char *path)
{
	enum err e = ERR_OK;
	char *name;
	int fd;

	*part = (struct part_file){.path = NULL};
	if (asprintf(&name, "%s" PART_ENDING, path) < 0)
		return fault(ERR_NOMEM, "no memory for the name of a file");
	remove_if_left(AT_FDCWD, name);
	fd = open(name, O_CREAT | O_EXCL | O_RDWR | O_CLOEXEC, 0600);
	if (fd < 0)
		e = errno == EEXIST && user_path_is_free_or(name, S_IFREG) ? ERR_BUSY
									   : failed(name, "create");
	else if (!lock(fd) || !has_name(fd, AT_FDCWD, name))
		e = ERR_BUSY; /* another process has removed the file as a leftover */
	if (!e) {
		*part = (struct part_file){.path = name, .fd = fd};
		return ERR_OK;
	}
	if (fd >= 0)
		close(fd);
	free(name);
	return e;
}

enum err part_settle(const struct part_file *part)
{
	if (fsync(part->fd))
		return failed(part->path, "fsync");
	posix_fadvise(part->fd, 0, 0, POSIX_FADV_DONTNEED);
	return ERR_OK;
}

void part_close(struct part_file *part)
{
	if (!part->path)
		return;
	if (has_name(part->fd, AT_FDCWD, part->path))
		unlink(part->path);
	close(part->fd);
	free(part->path);
	*part = (struct part_file){.path = NULL};
}
