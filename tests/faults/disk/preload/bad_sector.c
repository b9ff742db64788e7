/* SPDX-License-Identifier: Apache-2.0 */
/* bad_sector.c - the 4 KiB at BAD_OFFSET of the file with BAD_INODE cannot be read. */
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static long long number(const char *name)
{
	const char *text = getenv(name);

	return text ? strtoll(text, NULL, 10) : 0;
}

ssize_t pread64(int fd, void *to, size_t size, off64_t offset)
{
	long long distance = number("BAD_OFFSET") - offset;
	struct stat status;

	if (fstat(fd, &status) || (long long)status.st_ino != number("BAD_INODE") ||
	    distance <= -4096 || distance >= (long long)size)
		return syscall(SYS_pread64, fd, to, size, offset);
	if (distance > 0)
		return syscall(SYS_pread64, fd, to, (size_t)distance, offset);
	errno = EIO;
	return -1;
}

ssize_t pread(int fd, void *to, size_t size, off_t offset)
{
	return pread64(fd, to, size, offset);
}
