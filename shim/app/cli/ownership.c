/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/cli/ownership.h"

#include "shim/base/plain.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define DEPTH_MAX 16 /* the missing parents of a data directory, and its subdirectories */

void ownership_note(struct ownership *ownership, const char *data_dir)
{
	char path[PATH_MAX];
	struct stat found;

	*ownership = (struct ownership){.user = 0};
	if (geteuid())
		return;
	snprintf(path, sizeof(path), "%s", data_dir);
	memcpy(ownership->top, path, sizeof(path));
	while (stat(path, &found)) {
		char *slash = strrchr(path, '/');

		if (errno != ENOENT || !strcmp(path, "."))
			return; /* the command reports the error */
		ownership->is_new = true;
		memcpy(ownership->top, path, sizeof(path));
		if (slash)
			slash[slash == path] = 0;
		else
			snprintf(path, sizeof(path), ".");
	}
	if (!S_ISDIR(found.st_mode))
		return;
	ownership->user = found.st_uid;
	ownership->group = found.st_gid;
	clock_gettime(CLOCK_REALTIME_COARSE, &ownership->since); /* the clock of file times */
}

static bool become(const struct ownership *owner)
{
	return !setgroups(0, NULL) && !setgid(owner->group) && !setuid(owner->user);
}

bool ownership_assume(const char *data_dir)
{
	struct ownership owner;

	ownership_note(&owner, data_dir);
	return !owner.user || become(&owner);
}

bool ownership_give_up_root(const char *data_dir, int fd, const struct passwd *service)
{
	struct ownership owner;

	ownership_note(&owner, data_dir);
	if (service && !owner.user && !geteuid()) {
		owner.user = service->pw_uid;
		owner.group = service->pw_gid;
	}
	return !owner.user || (!fchown(fd, owner.user, owner.group) && become(&owner));
}

/* Some file systems have no creation time, and some keep only whole seconds. */
static bool is_new(const struct ownership *ownership, const struct statx *file)
{
	struct statx_timestamp time =
		file->stx_mask & STATX_BTIME ? file->stx_btime : file->stx_ctime;

	if (time.tv_sec != ownership->since.tv_sec)
		return time.tv_sec > ownership->since.tv_sec;
	return !time.tv_nsec || time.tv_nsec >= ownership->since.tv_nsec;
}

static int give_tree(const struct ownership *ownership, int fd, int depth);

static int give_entries(const struct ownership *ownership, int directory, int depth)
{
	int fd = openat(directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC), error = 0;
	DIR *entries = fd < 0 ? NULL : fdopendir(fd);
	const struct dirent *entry;
	struct stat parent, child;

	if (!entries) {
		if (fd >= 0)
			close(fd);
		return 0; /* root could not have created anything here */
	}
	while (!error && (entry = readdir(entries))) {
		int found = -1;

		if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
			found = openat(fd, entry->d_name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
		if (found < 0)
			continue;
		if (!fstat(fd, &parent) && !fstat(found, &child) &&
		    (!S_ISDIR(child.st_mode) || parent.st_dev == child.st_dev))
			error = give_tree(ownership, found, depth + 1);
		close(found);
	}
	closedir(entries);
	return error;
}

/* Works on descriptors, so that the owner of the directory cannot swap a file for a link. */
static int give_tree(const struct ownership *ownership, int fd, int depth)
{
	struct statx file;
	int error = 0;

	if (statx(fd, "", AT_EMPTY_PATH, STATX_BASIC_STATS | STATX_BTIME, &file))
		return errno;
	if (S_ISDIR(file.stx_mode) && depth < DEPTH_MAX)
		error = give_entries(ownership, fd, depth);
	if (error || file.stx_uid || !is_new(ownership, &file))
		return error;
	if (!S_ISDIR(file.stx_mode) && (!S_ISREG(file.stx_mode) || file.stx_nlink != 1))
		return 0;
	return fchownat(fd, "", ownership->user, ownership->group, AT_EMPTY_PATH) ? errno : 0;
}

bool ownership_restore(const struct ownership *ownership)
{
	int flags = O_PATH | O_DIRECTORY | O_CLOEXEC | (ownership->is_new ? O_NOFOLLOW : 0);
	int fd = ownership->user ? open(ownership->top, flags) : -1, error;

	if (fd < 0)
		return true;
	error = give_tree(ownership, fd, 0);
	close(fd);
	if (error)
		plain_line(stderr,
			   "kedge: cannot give the new files in %s to user %ld: %s. Change their"
			   " owner with chown before you start the server.",
			   ownership->top, (long)ownership->user, strerror(error));
	return !error;
}
