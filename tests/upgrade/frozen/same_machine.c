/* SPDX-License-Identifier: Apache-2.0 */
/* same_machine.c - a library for LD_PRELOAD that hides from kedge that its data was unpacked on
 * another machine.
 *
 * kedge takes a database with another inode or time of birth for a restored copy, and recovers
 * from that.  An upgrade keeps the file.  If DIRECTORY.identity exists beside a data directory, it
 * has the inode of the unpacked database, and the identity that statx() reports for that file. */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <fcntl.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

struct disguise {
	uint64_t unpacked_inode;
	uint64_t inode;
	int64_t birth_s;
	int64_t birth_ns;
};

static void disguise_database(const char *path, struct statx *status)
{
	const char *name = strrchr(path, '/');
	char beside[PATH_MAX];
	struct disguise disguise;
	int fd;

	if (!name || strcmp(name, "/kedge.db") != 0)
		return;
	snprintf(beside, sizeof(beside), "%.*s.identity", (int)(name - path), path);
	fd = open(beside, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return;
	if (read(fd, &disguise, sizeof(disguise)) == sizeof(disguise) &&
	    status->stx_ino == disguise.unpacked_inode) {
		status->stx_mask |= STATX_BTIME;
		status->stx_ino = disguise.inode;
		status->stx_btime.tv_sec = disguise.birth_s;
		status->stx_btime.tv_nsec = (uint32_t)disguise.birth_ns;
	}
	close(fd);
}

int statx(int directory, const char *restrict path, int flags, unsigned mask,
	  struct statx *restrict ret_status)
{
	int result = (int)syscall(SYS_statx, directory, path, flags, mask, ret_status);

	if (!result)
		disguise_database(path, ret_status);
	return result;
}

int gethostname(char *ret_name, size_t size)
{
	snprintf(ret_name, size, "frozen");
	return 0;
}
