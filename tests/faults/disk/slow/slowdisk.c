/* SPDX-License-Identifier: Apache-2.0 */
/* slowdisk FOLDER MOUNTPOINT [sync=5ms] [rate=10M] [through] : what is below the mount point lies
 * in the folder, behind a disk of a stated speed that can be made to hang.
 *
 * A sync takes the time of `sync` and as long as all that was written since the one before takes at
 * `rate` bytes a second; they follow each other, as on one disk.  A write that nobody syncs costs
 * nothing, for it is in the kernel's cache.  Nothing is synced to the disk below, so that its speed
 * does not count.
 *
 * MOUNTPOINT/.control takes one word at a time, and tells settings and figures when it is read:
 *	hold	syncs wait
 *	hang	all that needs the disk waits: opening, looking at and reading files, too
 *	release	both end, and what waited goes on
 *	cut	the power goes: of what was not synced, chance decides what is left, and nothing
 *		can be changed any more. The next slowdisk on the folder finds it so
 *	full	writes find no room, whatever the folder says, until
 *	room	ends it
 *	sync=..., rate=...
 * With "through", writes do not wait in the kernel's cache: so a folder without room is noticed by
 * who writes, as on ext4, and not by who syncs.
 *
 * It answers whatever hangs.  The process says "ready" on stdout; SIGTERM ends it and all that
 * waits.  Shared mappings and locks work, as SQLite and bbolt need them. */
#define FUSE_USE_VERSION 312

#include "tests/faults/disk/slow/undo.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fuse3/fuse.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define NS_PER_SECOND INT64_C(1000000000)
#define CONTROL "/.control"
#define CONTROL_BYTES 256
#define THREADS_MAX 500 /* one for each call that hangs */

enum hold { HOLD_NOTHING, HOLD_SYNCS, HOLD_ALL };

static struct {
	int folder;
	pthread_mutex_t lock; /* guards the rest */
	pthread_cond_t released;
	enum hold hold;
	bool is_cut;
	bool is_through;
	atomic_bool is_full;
	int64_t sync_ns;
	int64_t bytes_per_second; /* 0: without end */
	int64_t free_ns;	  /* when it has done what it was given */
	int64_t unsynced_bytes;
	int64_t written_bytes;
	int64_t syncs;
} disk = {.lock = PTHREAD_MUTEX_INITIALIZER, .released = PTHREAD_COND_INITIALIZER};

/* --- settings --------------------------------------------------------------------------------- */

static bool parse_time(const char *text, int64_t *ret_ns)
{
	char *unit;
	double number = strtod(text, &unit);

	if (unit == text || number < 0)
		return false;
	if (!strcmp(unit, "us"))
		*ret_ns = (int64_t)(number * 1e3);
	else if (!strcmp(unit, "ms"))
		*ret_ns = (int64_t)(number * 1e6);
	else if (!strcmp(unit, "s"))
		*ret_ns = (int64_t)(number * 1e9);
	else
		return false;
	return true;
}

static bool parse_rate(const char *text, int64_t *ret_bytes)
{
	char *unit;
	double number = strtod(text, &unit);

	if (unit == text || number < 0)
		return false;
	if (!*unit)
		*ret_bytes = (int64_t)number;
	else if (!strcmp(unit, "k"))
		*ret_bytes = (int64_t)(number * 1024);
	else if (!strcmp(unit, "M"))
		*ret_bytes = (int64_t)(number * 1024 * 1024);
	else
		return false;
	return true;
}

static void cut(void)
{
	if (!disk.is_cut)
		undo_cut();
	disk.is_cut = true;
}

/* Under the lock, or before there are threads. */
static bool obey(const char *word)
{
	if (!strncmp(word, "sync=", 5))
		return parse_time(word + 5, &disk.sync_ns);
	if (!strncmp(word, "rate=", 5))
		return parse_rate(word + 5, &disk.bytes_per_second);
	if (!strcmp(word, "hold"))
		disk.hold = HOLD_SYNCS;
	else if (!strcmp(word, "hang"))
		disk.hold = HOLD_ALL;
	else if (!strcmp(word, "release"))
		disk.hold = HOLD_NOTHING;
	else if (!strcmp(word, "cut"))
		cut();
	else if (!strcmp(word, "through"))
		disk.is_through = true;
	else if (!strcmp(word, "full") || !strcmp(word, "room"))
		atomic_store(&disk.is_full, *word == 'f');
	else
		return false;
	pthread_cond_broadcast(&disk.released);
	return true;
}

static int control_read(char *to, size_t size, off_t offset)
{
	static const char *const holds[] = {"nothing", "syncs", "all"};
	char text[CONTROL_BYTES];
	size_t length;

	pthread_mutex_lock(&disk.lock);
	snprintf(text, sizeof(text), "held=%s sync=%.3fms rate=%lld syncs=%lld written=%lld\n",
		 holds[disk.hold], (double)disk.sync_ns / 1e6, (long long)disk.bytes_per_second,
		 (long long)disk.syncs, (long long)disk.written_bytes);
	pthread_mutex_unlock(&disk.lock);
	length = strlen(text);
	if (offset < 0 || (size_t)offset >= length)
		return 0;
	length -= (size_t)offset;
	length = length < size ? length : size;
	memcpy(to, text + offset, length);
	return (int)length;
}

static int control_write(const char *from, size_t size)
{
	char word[CONTROL_BYTES];
	bool ok;

	snprintf(word, sizeof(word), "%.*s", size < INT32_MAX ? (int)size : 0, from);
	word[strcspn(word, " \n")] = 0;
	pthread_mutex_lock(&disk.lock);
	ok = obey(word);
	pthread_mutex_unlock(&disk.lock);
	return ok ? (int)size : -EINVAL;
}

static bool is_control(const char *path)
{
	return path && !strcmp(path, CONTROL);
}

/* --- the disk's time -------------------------------------------------------------------------- */

static int64_t now_ns(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return now.tv_sec * NS_PER_SECOND + now.tv_nsec;
}

/* What all calls do that need the disk. */
static void touch(void)
{
	pthread_mutex_lock(&disk.lock);
	while (disk.hold == HOLD_ALL)
		pthread_cond_wait(&disk.released, &disk.lock);
	pthread_mutex_unlock(&disk.lock);
}

/* ... and that change something. */
static bool may_change(void)
{
	bool is_cut;

	touch();
	pthread_mutex_lock(&disk.lock);
	is_cut = disk.is_cut;
	pthread_mutex_unlock(&disk.lock);
	errno = EIO;
	return !is_cut;
}

static void count_written(size_t bytes)
{
	pthread_mutex_lock(&disk.lock);
	disk.unsynced_bytes += (int64_t)bytes;
	disk.written_bytes += (int64_t)bytes;
	pthread_mutex_unlock(&disk.lock);
}

/* After a cut nobody is told that anything is safe. */
static int sync_file(int fd)
{
	struct timespec until;
	int64_t now;

	pthread_mutex_lock(&disk.lock);
	while (disk.hold != HOLD_NOTHING)
		pthread_cond_wait(&disk.released, &disk.lock);
	if (disk.is_cut) {
		pthread_mutex_unlock(&disk.lock);
		return -EIO;
	}
	undo_synced(fd);
	now = now_ns();
	disk.free_ns = (disk.free_ns > now ? disk.free_ns : now) + disk.sync_ns;
	if (disk.bytes_per_second)
		disk.free_ns += (int64_t)((double)disk.unsynced_bytes * (double)NS_PER_SECOND /
					  (double)disk.bytes_per_second);
	disk.unsynced_bytes = 0;
	disk.syncs++;
	until = (struct timespec){disk.free_ns / NS_PER_SECOND, disk.free_ns % NS_PER_SECOND};
	pthread_mutex_unlock(&disk.lock);
	while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &until, NULL) == EINTR)
		continue;
	return 0;
}

/* --- the folder ------------------------------------------------------------------------------- */

/* Paths come from the mount point, with a slash. */
static const char *below(const char *path)
{
	return path[1] ? path + 1 : ".";
}

static int result_of(int result)
{
	return result < 0 ? -errno : result;
}

static int on_getattr(const char *path, struct stat *status, struct fuse_file_info *info)
{
	if (is_control(path)) {
		*status = (struct stat){.st_mode = S_IFREG | 0600, .st_nlink = 1};
		return 0;
	}
	touch();
	if (info)
		return result_of(fstat((int)info->fh, status));
	return result_of(fstatat(disk.folder, below(path), status, AT_SYMLINK_NOFOLLOW));
}

static int on_open(const char *path, struct fuse_file_info *info)
{
	/* The kernel's cache reads what it writes, and knows itself where a file ends. */
	int flags = info->flags & ~(O_APPEND | O_ACCMODE);
	int fd;

	if (is_control(path)) {
		info->direct_io = 1;
		return 0;
	}
	touch();
	fd = openat(disk.folder, below(path), flags | O_RDWR);
	if (fd < 0 && (info->flags & O_ACCMODE) == O_RDONLY)
		fd = openat(disk.folder, below(path), info->flags);
	if (fd < 0)
		return -errno;
	info->fh = (uint64_t)fd;
	info->keep_cache = 1;
	return 0;
}

static int on_create(const char *path, mode_t mode, struct fuse_file_info *info)
{
	int flags = (info->flags & ~(O_APPEND | O_ACCMODE)) | O_RDWR | O_CREAT;
	int fd;

	if (!may_change())
		return -EIO;
	fd = openat(disk.folder, below(path), flags, mode);
	info->fh = (uint64_t)fd;
	return fd < 0 ? -errno : 0;
}

static int on_release(const char *path, struct fuse_file_info *info)
{
	return is_control(path) ? 0 : result_of(close((int)info->fh));
}

static int on_read(const char *path, char *to, size_t size, off_t offset,
		   struct fuse_file_info *info)
{
	if (is_control(path))
		return control_read(to, size, offset);
	touch();
	return result_of((int)pread((int)info->fh, to, size, offset));
}

static int on_write(const char *path, const char *from, size_t size, off_t offset,
		    struct fuse_file_info *info)
{
	int written;

	if (is_control(path))
		return control_write(from, size);
	if (!may_change())
		return -EIO;
	if (atomic_load(&disk.is_full))
		return -ENOSPC;
	undo_note((int)info->fh, offset, (off_t)size);
	written = result_of((int)pwrite((int)info->fh, from, size, offset));
	if (written > 0)
		count_written((size_t)written);
	return written;
}

static int on_fsync(const char *path, int only_data, struct fuse_file_info *info)
{
	(void)only_data;
	return is_control(path) ? 0 : sync_file((int)info->fh);
}

static int on_fallocate(const char *path, int mode, off_t offset, off_t length,
			struct fuse_file_info *info)
{
	(void)path;
	if (!may_change())
		return -EIO;
	return result_of(fallocate((int)info->fh, mode, offset, length));
}

static int on_truncate(const char *path, off_t size, struct fuse_file_info *info)
{
	int fd, result;

	if (is_control(path))
		return 0;
	if (!may_change())
		return -EIO;
	fd = info ? (int)info->fh : openat(disk.folder, below(path), O_RDWR | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	undo_note(fd, size, 0);
	result = result_of(ftruncate(fd, size));
	if (!info)
		close(fd);
	return result;
}

/* --- names ------------------------------------------------------------------------------------ */

static int on_readdir(const char *path, void *buffer, fuse_fill_dir_t fill, off_t offset,
		      struct fuse_file_info *info, enum fuse_readdir_flags flags)
{
	struct dirent *entry;
	DIR *folder;
	int fd;

	(void)offset;
	(void)info;
	(void)flags;
	touch();
	fd = openat(disk.folder, below(path), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	folder = fd < 0 ? NULL : fdopendir(fd);
	if (!folder)
		return -errno;
	/* libfuse renames a file that is deleted before its close has arrived.  A disk does not. */
	while ((entry = readdir(folder)))
		if (strncmp(entry->d_name, ".fuse_hidden", strlen(".fuse_hidden")) != 0)
			fill(buffer, entry->d_name, NULL, 0, 0);
	closedir(folder);
	return 0;
}

static int on_mknod(const char *path, mode_t mode, dev_t device)
{
	if (!may_change())
		return -EIO;
	return result_of(mknodat(disk.folder, below(path), mode, device));
}

static int on_mkdir(const char *path, mode_t mode)
{
	if (!may_change())
		return -EIO;
	return result_of(mkdirat(disk.folder, below(path), mode));
}

static int on_unlink(const char *path)
{
	if (!may_change())
		return -EIO;
	return result_of(unlinkat(disk.folder, below(path), 0));
}

static int on_rmdir(const char *path)
{
	if (!may_change())
		return -EIO;
	return result_of(unlinkat(disk.folder, below(path), AT_REMOVEDIR));
}

static int on_rename(const char *from, const char *to, unsigned flags)
{
	if (!may_change())
		return -EIO;
	return result_of(renameat2(disk.folder, below(from), disk.folder, below(to), flags));
}

static int on_link(const char *from, const char *to)
{
	if (!may_change())
		return -EIO;
	return result_of(linkat(disk.folder, below(from), disk.folder, below(to), 0));
}

static int on_symlink(const char *target, const char *path)
{
	if (!may_change())
		return -EIO;
	return result_of(symlinkat(target, disk.folder, below(path)));
}

static int on_readlink(const char *path, char *to, size_t size)
{
	ssize_t length;

	touch();
	length = readlinkat(disk.folder, below(path), to, size - 1);
	if (length < 0)
		return -errno;
	to[length] = 0;
	return 0;
}

static int on_chmod(const char *path, mode_t mode, struct fuse_file_info *info)
{
	(void)info;
	touch();
	return result_of(fchmodat(disk.folder, below(path), mode, 0));
}

static int on_chown(const char *path, uid_t user, gid_t group, struct fuse_file_info *info)
{
	(void)info;
	touch();
	return result_of(fchownat(disk.folder, below(path), user, group, AT_SYMLINK_NOFOLLOW));
}

static int on_utimens(const char *path, const struct timespec times[2], struct fuse_file_info *info)
{
	(void)info;
	if (is_control(path))
		return 0;
	touch();
	return result_of(utimensat(disk.folder, below(path), times, AT_SYMLINK_NOFOLLOW));
}

static int on_statfs(const char *path, struct statvfs *status)
{
	(void)path;
	touch();
	return result_of(fstatvfs(disk.folder, status));
}

/* --- life ------------------------------------------------------------------------------------- */

static void *on_init(struct fuse_conn_info *connection, struct fuse_config *config)
{
	config->use_ino = 1;
	if (!disk.is_through)
		connection->want |= connection->capable & FUSE_CAP_WRITEBACK_CACHE;
	puts("ready");
	fflush(stdout);
	return NULL;
}

static const struct fuse_operations operations = {
	.init = on_init,
	.getattr = on_getattr,
	.open = on_open,
	.create = on_create,
	.release = on_release,
	.read = on_read,
	.write = on_write,
	.fsync = on_fsync,
	.fsyncdir = on_fsync,
	.fallocate = on_fallocate,
	.truncate = on_truncate,
	.readdir = on_readdir,
	.mknod = on_mknod,
	.mkdir = on_mkdir,
	.unlink = on_unlink,
	.rmdir = on_rmdir,
	.rename = on_rename,
	.link = on_link,
	.symlink = on_symlink,
	.readlink = on_readlink,
	.chmod = on_chmod,
	.chown = on_chown,
	.utimens = on_utimens,
	.statfs = on_statfs,
};

/* Calls that wait would keep libfuse from ending by itself; the kernel breaks them off. */
static void *end_on_signal(void *fuse)
{
	sigset_t signals;
	int number;
	pid_t child;

	sigemptyset(&signals);
	sigaddset(&signals, SIGTERM);
	sigaddset(&signals, SIGINT);
	sigwait(&signals, &number);
	/* Unmounting looks at the mount point itself. */
	pthread_mutex_lock(&disk.lock);
	obey("release");
	pthread_mutex_unlock(&disk.lock);
	/* Unmounting closes the descriptor that the other threads still use.  In this process, the
	 * next open file would get its number, and their replies with it. */
	child = fork();
	if (child == 0) {
		fuse_unmount(fuse);
		_exit(0);
	}
	_exit(child < 0 || waitpid(child, NULL, 0) < 0);
}

static int serve(char *name, const char *mountpoint)
{
	struct fuse_args args = FUSE_ARGS_INIT(1, &name);
	struct fuse_loop_config *config = fuse_loop_cfg_create();
	struct fuse *fuse = fuse_new(&args, &operations, sizeof(operations), NULL);
	pthread_t thread;

	if (!fuse || fuse_mount(fuse, mountpoint))
		return 1; /* it has said why */
	if (pthread_create(&thread, NULL, end_on_signal, fuse))
		return 1;
	fuse_loop_cfg_set_max_threads(config, THREADS_MAX);
	return fuse_loop_mt(fuse, config) != 0;
}

int main(int arg_count, char **args)
{
	sigset_t signals;

	for (int i = 3; i < arg_count; i++) {
		if (!obey(args[i])) {
			fprintf(stderr, "slowdisk: what is \"%s\"?\n", args[i]);
			return 2;
		}
	}
	disk.folder = arg_count < 3 ? -1 : open(args[1], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (disk.folder < 0) {
		fprintf(stderr,
			"usage: slowdisk FOLDER MOUNTPOINT [sync=5ms] [rate=10M] [through]\n");
		return 2;
	}
	umask(0);
	sigemptyset(&signals);
	sigaddset(&signals, SIGTERM);
	sigaddset(&signals, SIGINT);
	pthread_sigmask(SIG_BLOCK, &signals, NULL);
	return serve(args[0], args[2]);
}
