/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/two_slot_file.h"

#include "shim/base/crc32c.h"
#include "shim/base/replace_file.h"
#include "shim/base/user_path.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <unistd.h>

static const char magic[8] = {'k', 'e', 'd', 'g', 's', 'l', 'o', 't'};
#define HEAD_BYTES (SLOT_BYTES - SLOT_CONTENTS_BYTES_MAX)

static enum err failed(char *problem, const char *what, const char *path)
{
	snprintf(problem, SLOT_FILE_PROBLEM_BYTES, "cannot %s %.300s: %s", what, path,
		 strerror(errno));
	return ERR_STORAGE;
}

/* --- one slot --------------------------------------------------------------------------------- */

static void put_number(uint8_t *to, uint64_t value, size_t size)
{
	for (size_t i = 0; i < size; i++)
		to[i] = (uint8_t)(value >> 8 * i);
}

static uint64_t take_number(const uint8_t *from, size_t size)
{
	uint64_t value = 0;

	for (size_t i = 0; i < size; i++)
		value |= (uint64_t)from[i] << 8 * i;
	return value;
}

static uint32_t sum_of(const uint8_t *slot, size_t size)
{
	return crc32c(crc32c(0, bytes_of(slot, 20)), bytes_of(slot + HEAD_BYTES, size));
}

static void slot_make(uint8_t slot[SLOT_BYTES], uint64_t number, struct bytes contents)
{
	memset(slot, 0, SLOT_BYTES);
	memcpy(slot, magic, sizeof(magic));
	put_number(slot + 8, number, 8);
	put_number(slot + 16, contents.size, 4);
	memcpy(slot + HEAD_BYTES, contents.data, contents.size);
	put_number(slot + 20, sum_of(slot, contents.size), 4);
}

/* Returns 0 if the slot was never written, or only in part. */
static uint64_t slot_number(const uint8_t slot[SLOT_BYTES])
{
	size_t size = (size_t)take_number(slot + 16, 4);

	if (memcmp(slot, magic, sizeof(magic)) != 0 || size > SLOT_CONTENTS_BYTES_MAX ||
	    take_number(slot + 20, 4) != sum_of(slot, size))
		return 0;
	return take_number(slot + 8, 8);
}

/* --- the file --------------------------------------------------------------------------------- */

static bool write_at(int fd, const uint8_t *from, size_t size, off_t at)
{
	while (size) {
		ssize_t done = pwrite(fd, from, size, at);

		if (done < 0 && errno == EINTR)
			continue;
		if (done <= 0)
			return false;
		from += done;
		at += done;
		size -= (size_t)done;
	}
	return true;
}

/* If root creates the file, it gets the owner of its directory, so that a server that does not run
 * as root can use it. */
static bool give_to_owner(int fd, const char *directory)
{
	struct stat owner;

	return geteuid() || stat(directory, &owner) || !fchown(fd, owner.st_uid, owner.st_gid);
}

static int make_file(const char *path)
{
	static const uint8_t nothing[2 * SLOT_BYTES];
	char storage[PATH_MAX];
	const char *directory = user_path_directory(path, storage);
	int fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600), reason;

	if (fd < 0)
		return -1;
	if (give_to_owner(fd, directory) && write_at(fd, nothing, sizeof(nothing), 0) &&
	    !fsync(fd) && directory_sync(directory))
		return fd;
	reason = errno;
	close(fd);
	unlink(path);
	errno = reason;
	return -1;
}

static enum err read_newest(struct slot_file *slots, struct buffer *contents, const char *path,
			    char *problem)
{
	uint8_t both[2][SLOT_BYTES + 1];
	uint64_t numbers[2];
	int newest;

	for (int i = 0; i < 2; i++) {
		ssize_t size = pread(slots->fd, both[i], SLOT_BYTES, (off_t)i * SLOT_BYTES);

		if (size < 0)
			return failed(problem, "read", path);
		memset(both[i] + size, 0, SLOT_BYTES + 1 - (size_t)size);
		numbers[i] = slot_number(both[i]);
	}
	newest = numbers[1] > numbers[0];
	slots->number = numbers[newest];
	if (!slots->number) {
		if (!both[0][0] && !both[1][0])
			return ERR_OK; /* created, but never written */
		snprintf(problem, SLOT_FILE_PROBLEM_BYTES,
			 "cannot read %.300s: the file is corrupt", path);
		return ERR_DAMAGED;
	}
	if (!buffer_append(contents, bytes_of(both[newest] + HEAD_BYTES,
					      (size_t)take_number(both[newest] + 16, 4))))
		return fault(ERR_NOMEM, "%s", path);
	return ERR_OK;
}

enum err slot_file_open(const char *path, bool make, struct slot_file *ret_slots,
			struct buffer *contents, char problem[SLOT_FILE_PROBLEM_BYTES])
{
	enum err e;

	*ret_slots = (struct slot_file){.fd = open(path, O_RDWR | O_CLOEXEC)};
	if (ret_slots->fd < 0 && errno == ENOENT) {
		if (!make) {
			snprintf(problem, SLOT_FILE_PROBLEM_BYTES, "%.300s does not exist", path);
			return ERR_KEY_NOT_FOUND;
		}
		ret_slots->fd = make_file(path);
	}
	if (ret_slots->fd < 0)
		return failed(problem, "open", path);
	e = read_newest(ret_slots, contents, path, problem);
	if (e)
		slot_file_close(ret_slots);
	return e;
}

bool slot_file_read(const char *path, struct buffer *contents)
{
	struct slot_file slots = {.fd = open(path, O_RDONLY | O_CLOEXEC)};
	char problem[SLOT_FILE_PROBLEM_BYTES];
	bool is_read = slots.fd >= 0 && !read_newest(&slots, contents, path, problem);

	slot_file_close(&slots);
	return is_read;
}

enum err slot_file_write(struct slot_file *slots, struct bytes contents,
			 char problem[SLOT_FILE_PROBLEM_BYTES])
{
	uint64_t number = slots->number + 1;
	uint8_t slot[SLOT_BYTES];

	assert(contents.size <= SLOT_CONTENTS_BYTES_MAX);
	slot_make(slot, number, contents);
	if (!write_at(slots->fd, slot, SLOT_BYTES, (off_t)(number % 2) * SLOT_BYTES) ||
	    fdatasync(slots->fd)) {
		snprintf(problem, SLOT_FILE_PROBLEM_BYTES,
			 "cannot write the pair's state to the disk: %s", strerror(errno));
		return ERR_STORAGE;
	}
	slots->number = number;
	return ERR_OK;
}

static bool is_copied_on_write(int fd)
{
	struct statfs disk;
	int flags = 0;

	return !fstatfs(fd, &disk) && (uint32_t)disk.f_type == BTRFS_SUPER_MAGIC &&
	       !ioctl(fd, FS_IOC_GETFLAGS, &flags) && !(flags & FS_NOCOW_FL);
}

enum err slot_file_fix_blocks(struct slot_file *slots, const char *path,
			      char problem[SLOT_FILE_PROBLEM_BYTES])
{
	uint8_t both[2 * SLOT_BYTES];
	char storage[PATH_MAX];
	struct stat owner;
	const struct file_replacement copy = {path, ".kedge.part", 0600, &owner,
					      .is_written_in_place = true};

	if (!is_copied_on_write(slots->fd) || fstat(slots->fd, &owner) ||
	    pread(slots->fd, both, sizeof(both), 0) != sizeof(both) ||
	    !replace_file(&copy, bytes_of(both, sizeof(both))))
		return ERR_OK;
	close(slots->fd);
	slots->fd = open(path, O_RDWR | O_CLOEXEC);
	if (slots->fd < 0 || !directory_sync(user_path_directory(path, storage)))
		return failed(problem, "replace", path);
	return ERR_OK;
}

/* An existing file is overwritten in place, except on file systems that copy on write. */
bool slot_file_can_write(const char *path, char problem[SLOT_FILE_PROBLEM_BYTES])
{
	int fd = open(path, O_RDWR | O_CLOEXEC);
	bool is_missing = fd < 0 && errno == ENOENT;
	char storage[PATH_MAX];
	const char *directory = user_path_directory(path, storage);
	struct statvfs disk;

	if (fd >= 0)
		close(fd);
	else if (!is_missing || faccessat(AT_FDCWD, directory, W_OK, AT_EACCESS))
		return !failed(problem, "write to", directory);
	if (statvfs(directory, &disk) || !disk.f_blocks)
		return true;
	errno = ENOSPC;
	if (disk.f_bavail * disk.f_frsize < 2 * (uint64_t)SLOT_BYTES ||
	    (is_missing && disk.f_files && !disk.f_favail))
		return !failed(problem, "write to", directory);
	return true;
}

void slot_file_close(struct slot_file *slots)
{
	if (slots->fd >= 0)
		close(slots->fd);
	slots->fd = -1;
}
