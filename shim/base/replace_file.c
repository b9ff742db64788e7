/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/replace_file.h"

#include "shim/base/stream.h"
#include "shim/base/user_path.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

/* Closes the file, and keeps the errno of an earlier failure. */
static bool close_after(int fd, bool ok)
{
	int number = errno;

	if (close(fd) && ok)
		return false;
	errno = number;
	return ok;
}

bool file_set_owner(int fd, const struct stat *owner)
{
	return geteuid() || !owner->st_uid || !fchown(fd, owner->st_uid, owner->st_gid);
}

static bool replace_through(const char *temporary, const struct file_replacement *file,
			    struct bytes contents)
{
	int number, fd;
	bool ok;

	(void)user_path_remove(temporary, S_IFREG); /* open() reports what is still in the way */
	fd = open(temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, file->mode);
	if (fd < 0)
		return false;
	if (file->is_written_in_place) /* Only an empty file accepts the flag. */
		(void)ioctl(fd, FS_IOC_SETFLAGS, &(int){FS_NOCOW_FL});
	ok = (!file->owner || file_set_owner(fd, file->owner)) && stream_write(fd, contents) &&
	     (file->skips_sync || !fsync(fd));
	if (close_after(fd, ok) && !rename(temporary, file->path))
		return true;
	number = errno;
	unlink(temporary);
	errno = number;
	return false;
}

bool replace_file(const struct file_replacement *file, struct bytes contents)
{
	char *temporary;
	bool ok;

	if (asprintf(&temporary, "%s%s", file->path, file->suffix) < 0)
		return false;
	ok = replace_through(temporary, file, contents);
	free(temporary);
	return ok;
}

bool directory_sync(const char *path)
{
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	return fd >= 0 && close_after(fd, !fsync(fd));
}
