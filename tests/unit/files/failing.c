/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/files/failing.h"

#include "shim/base/small_file.h"
#include "shim/base/user_path.h"
#include "tests/lib/store_rig.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static _Thread_local struct {
	unsigned calls;
	int round, count, syncs;
	bool is_armed;
	const char *failed; /* the name of the first function that failed in this round */
	char directory[PATH_MAX];
} sweep;

static void remove_directory(void)
{
	if (sweep.directory[0])
		rig_remove_folder(sweep.directory);
	sweep.directory[0] = 0;
}

void failing_start(unsigned calls)
{
	sweep.calls = calls;
	sweep.round = 0;
}

bool failing_next(void)
{
	if (sweep.round++ && !sweep.failed) {
		assert_true(sweep.round > 2);
		return false;
	}
	failing_new_directory();
	return true;
}

void failing_new_directory(void)
{
	const char *base = getenv("TMPDIR");

	remove_directory();
	sweep.failed = NULL;
	snprintf(sweep.directory, PATH_MAX, "%s/kedge-failing-XXXXXX", base ? base : "/tmp");
	assert_non_null(mkdtemp(sweep.directory));
	assert_int_equal(chdir(sweep.directory), 0);
}

void failing_arm(void)
{
	sweep.count = sweep.syncs = 0;
	sweep.is_armed = true;
}

int failing_disarm(int result)
{
	sweep.is_armed = false;
	assert_true(sweep.failed || !result);
	return result;
}

int failing_syncs(void)
{
	return sweep.syncs;
}

int failing_teardown(void **state)
{
	(void)state;
	sweep.is_armed = false;
	if (sweep.failed)
		print_error("[  ERROR   ] in round %d, %s() failed\n", sweep.round, sweep.failed);
	remove_directory();
	return 0;
}

void text_write(const char *path, const char *text)
{
	assert_true(small_file_replace(path, bytes_of_string(text), 0600));
}

bool text_is(const char *path, const char *text)
{
	char found[64];

	if (!text)
		return !user_path_exists(path);
	return small_file_read(path, found, sizeof(found)) >= 0 && !strcmp(found, text);
}

/* --- the redirected calls --------------------------------------------------------------------- */

static bool fails(unsigned kind, const char *name)
{
	if (!sweep.is_armed || !(sweep.calls & kind))
		return false;
	if (++sweep.count == sweep.round)
		sweep.failed = name;
	else if (!sweep.failed || !(sweep.calls & FAIL_FOREVER))
		return false;
	errno = kind == FAIL_MEMORY ? ENOMEM : EIO;
	return true;
}

#define WRAP_CALL(name, kind, type, failure, parameters, arguments) \
	WRAP(name, type, parameters) \
	{ \
		return fails(kind, #name) ? (failure) : real_##name arguments; \
	}
#define WRAP_FILE(name, type, parameters, arguments) \
	WRAP_CALL(name, FAIL_FILES, type, -1, parameters, arguments)

WRAP_FILE(rename, int, (const char *from, const char *to), (from, to))
WRAP_FILE(link, int, (const char *from, const char *to), (from, to))
WRAP_FILE(symlink, int, (const char *from, const char *to), (from, to))
WRAP_FILE(unlink, int, (const char *path), (path))
WRAP_FILE(mkdir, int, (const char *path, mode_t mode), (path, mode))
WRAP_FILE(stat, int, (const char *path, struct stat *status), (path, status))
WRAP_FILE(lstat, int, (const char *path, struct stat *status), (path, status))
WRAP_FILE(access, int, (const char *path, int mode), (path, mode))
WRAP_FILE(fstat, int, (int fd, struct stat *status), (fd, status))
WRAP_FILE(fstatat, int, (int fd, const char *name, struct stat *status, int flags),
	  (fd, name, status, flags))
WRAP_FILE(chown, int, (const char *path, uid_t user, gid_t group), (path, user, group))
WRAP_FILE(fchown, int, (int fd, uid_t user, gid_t group), (fd, user, group))
WRAP_FILE(flock, int, (int fd, int operation), (fd, operation))
WRAP_FILE(ftruncate, int, (int fd, off_t size), (fd, size))
WRAP_FILE(read, ssize_t, (int fd, void *to, size_t size), (fd, to, size))
WRAP_FILE(pread, ssize_t, (int fd, void *to, size_t size, off_t at), (fd, to, size, at))
WRAP_FILE(write, ssize_t, (int fd, const void *from, size_t size), (fd, from, size))
WRAP_FILE(pwrite, ssize_t, (int fd, const void *from, size_t size, off_t at), (fd, from, size, at))
WRAP_FILE(scandir, int, (const char *path, void *list, void *filter, void *order),
	  (path, list, filter, order))
WRAP_CALL(opendir, FAIL_FILES, DIR *, NULL, (const char *path), (path))
WRAP_CALL(readdir, FAIL_FILES, struct dirent *, NULL, (DIR * directory), (directory))
WRAP_CALL(malloc, FAIL_MEMORY, void *, NULL, (size_t size), (size))
WRAP_CALL(calloc, FAIL_MEMORY, void *, NULL, (size_t count, size_t size), (count, size))
WRAP_CALL(realloc, FAIL_MEMORY, void *, NULL, (void *old, size_t size), (old, size))
WRAP_CALL(arena_alloc, FAIL_MEMORY, void *, NULL, (struct arena * arena, size_t size),
	  (arena, size))
WRAP_CALL(arena_calloc, FAIL_MEMORY, void *, NULL,
	  (struct arena * arena, size_t count, size_t size), (arena, count, size))
WRAP_CALL(arena_text, FAIL_MEMORY, char *, NULL, (struct arena * arena, struct bytes text),
	  (arena, text))
WRAP_CALL(strdup, FAIL_MEMORY, char *, NULL, (const char *text), (text))
WRAP_CALL(sqlite3_step, FAIL_SQL, int, SQLITE_IOERR, (sqlite3_stmt * stmt), (stmt))
WRAP_CALL(sqlite3_exec, FAIL_SQL, int, SQLITE_IOERR,
	  (sqlite3 * db, const char *sql, void *fn, void *context, char **error),
	  (db, sql, fn, context, error))

WRAP(open, int, (const char *path, int flags, ...))
{
	va_list arguments;
	mode_t mode;

	va_start(arguments, flags);
	mode = flags & O_CREAT || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(arguments, mode_t) : 0;
	va_end(arguments);
	return fails(FAIL_FILES, "open") ? -1 : real_open(path, flags, mode);
}

WRAP(asprintf, int, (char **ret_text, const char *format, ...))
{
	int (*print)(char **, const char *, va_list) = vasprintf; /* has no format attribute */
	va_list arguments;
	int size;

	va_start(arguments, format);
	size = fails(FAIL_MEMORY, "asprintf") ? -1 : print(ret_text, format, arguments);
	va_end(arguments);
	return size;
}

/* Syncs are only counted, because a test makes thousands of them. */
WRAP(fsync, int, (int fd))
{
	(void)fd;
	if (fails(FAIL_FILES, "fsync"))
		return -1;
	sweep.syncs += sweep.is_armed;
	return 0;
}

WRAP(fdatasync, int, (int fd))
{
	return wrap_fsync(fd);
}
