/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/db/wal.h"

#include "shim/base/limits.h"
#include "shim/base/small_file.h"
#include "shim/base/user_path.h"
#include "shim/store/db/schema.h"
#include "shim/store/db/wal_index.h"
#include "shim/store/db/wal_scan.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define REWRITE_BYTES 65536

static enum err report_damage(const struct wal_scan *scan, const char *path, char *problem)
{
	enum err e = fault(ERR_DAMAGED, "commits after frame %u of %s are corrupt or missing",
			   scan->valid, path);

	return problem_say(problem, e,
			   "cannot recover %s: commits after frame %u are corrupt or missing. Run "
			   "`kedge repair` to recover what is intact",
			   path, scan->valid);
}

/* Each page that a transaction adds has a frame (but the one at 1 GiB, where SQLite has its locks).
 * SQLite takes the size for granted, and one of 2^32-1 ends the process. */
static enum err check_size(const struct wal_scan *scan, const char *path, const char *db_path,
			   char *problem)
{
	uint32_t expected = scan->recovered ? scan->frames[scan->recovered - 1].pages_after : 0;
	struct stat status = {0};
	int64_t pages;

	(void)stat(db_path, &status); /* a missing one has no pages */
	pages = status.st_size / DB_PAGE_BYTES + scan->recovered + 1;
	if (expected <= pages)
		return ERR_OK;
	return problem_say(
		problem,
		fault(ERR_DAMAGED,
		      "frame %lld of %s expects %u database pages, but only %lld exist",
		      (long long)scan->recovered, path, expected, (long long)pages),
		"cannot open %s: it is too short for %s. If you replaced the database with a copy, "
		"move the old -wal and -shm files away and start again. Otherwise, restore a "
		"snapshot with --replace",
		db_path, path);
}

enum wal_sight wal_look(const char *wal_path)
{
	enum wal_sight sight = WAL_SOUND;
	struct wal_scan scan;

	/* SQLite reports a file that cannot be opened. */
	if (!wal_scan_open(&scan, wal_path, NULL) && wal_scan_is_damaged(&scan))
		sight = WAL_DAMAGED;
	else if (scan.is_cut)
		sight = WAL_CUT;
	wal_scan_close(&scan);
	return sight;
}

/* `kedge check` may run next to a server.  Frames that it writes during the scan prove nothing. */
static bool has_raced(const struct wal_scan *scan, struct wal_index before, const char *db_path)
{
	struct wal_index after = wal_index_read(db_path);

	return memcmp(before.salt, after.salt, sizeof(after.salt)) != 0 ||
	       (after.frames != before.frames && scan->recovered >= before.frames);
}

bool wal_is_in_use(const char *db_path)
{
	int fd = open(db_path, O_RDONLY | O_CLOEXEC);
	struct flock lock = {.l_type = F_WRLCK};
	bool is_locked = fd >= 0 && !fcntl(fd, F_GETLK, &lock) && lock.l_type != F_UNLCK;

	if (fd >= 0)
		close(fd);
	return is_locked;
}

/* SQLite locks the database before the index, and unlocks it after the index.  The index is checked
 * a second time, because a process may have closed both files between the first two checks. */
static bool has_foreign_index(const char *db_path)
{
	char index_path[PATH_MAX + sizeof("-shm")];

	snprintf(index_path, sizeof(index_path), "%s-shm", db_path);
	return !access(db_path, R_OK) && wal_is_in_use(index_path) && !wal_is_in_use(db_path) &&
	       wal_is_in_use(index_path);
}

/* If the index was deleted too, only the server's descriptors show which database it uses. */
static bool is_deleted_under_server(const char *db_path)
{
	char directory[PATH_MAX], path[PATH_MAX + 32], target[PATH_MAX + 32];
	bool is_found = false;
	glob_t files = {0};
	uint64_t pid;

	if (!realpath(user_path_directory(db_path, path), directory))
		return false;
	snprintf(path, sizeof(path), "%s/" STORE_LOCK_NAME, directory);
	pid = small_file_number(path, "", 0);
	snprintf(path, sizeof(path), "/proc/%" PRIu64 "/fd/*", pid);
	if (pid != (uint64_t)getpid())
		(void)glob(path, GLOB_NOSORT, NULL, &files);
	snprintf(path, sizeof(path), "%s/" STORE_DB_NAME " (deleted)", directory);
	for (size_t i = 0; !is_found && i < files.gl_pathc; i++)
		is_found = readlink(files.gl_pathv[i], target, sizeof(target)) ==
				   (ssize_t)strlen(path) &&
			   !memcmp(target, path, strlen(path));
	globfree(&files);
	return is_found;
}

enum err wal_check_owner(const char *db_path, char problem[STORE_PROBLEM_BYTES])
{
	if (!has_foreign_index(db_path) &&
	    (wal_is_in_use(db_path) || !is_deleted_under_server(db_path)))
		return ERR_OK;
	return problem_say(problem, ERR_STORAGE,
			   "cannot open %s: the file was deleted or replaced while the server is "
			   "running. Do not stop the server, and run `kedge status`",
			   db_path);
}

bool wal_has_repair_notice(const char *db_path)
{
	char target[sizeof(WAL_REPAIR_NOTICE) + 1] = "";

	return readlink(db_path, target, sizeof(target) - 1) > 0 &&
	       !strcmp(target, WAL_REPAIR_NOTICE);
}

enum err wal_check(const char *db_path, char problem[STORE_PROBLEM_BYTES])
{
	struct wal_index before = wal_index_read(db_path);
	struct wal_scan scan;
	char *path = NULL;
	enum err e;

	if (wal_has_repair_notice(db_path))
		return problem_say(problem, ERR_DAMAGED,
				   "cannot open %s: a repair was interrupted. Starting the server "
				   "or running `kedge repair` completes it",
				   db_path);
	e = wal_check_owner(db_path, problem);
	if (e)
		return e;
	if (asprintf(&path, "%s-wal", db_path) < 0)
		return fault(ERR_NOMEM, "a path");
	e = wal_scan_open(&scan, path, db_path);
	if (e == ERR_STORAGE)
		problem_say(
			problem, e,
			"cannot open %s. Check the disk, and the owner and permissions of the file",
			fault_last());
	if (!e && !has_raced(&scan, before, db_path))
		e = wal_scan_is_damaged(&scan) ? report_damage(&scan, path, problem)
					       : check_size(&scan, path, db_path, problem);
	wal_scan_close(&scan);
	free(path);
	return e;
}

/* --- rewriting -------------------------------------------------------------------------------- */

static bool is_full(int error)
{
	return error == ENOSPC || error == EDQUOT;
}

bool wal_has_no_space(const char *db_path)
{
	char path[PATH_MAX];
	int fd;

	snprintf(path, sizeof(path), "%s", db_path);
	fd = open(dirname(path), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
	if (fd < 0)
		return is_full(errno);
	close(fd);
	return false;
}

/* Every byte as it is.  Returns an errno. */
static int rewrite(int fd)
{
	uint8_t *piece = malloc(REWRITE_BYTES);
	off_t offset = 0;
	ssize_t got = -1;

	if (!piece)
		return ENOMEM;
	while ((got = pread(fd, piece, REWRITE_BYTES, offset)) > 0) {
		errno = 0;
		if (pwrite(fd, piece, (size_t)got, offset) != got) {
			free(piece);
			return errno ? errno : ENOSPC;
		}
		offset += got;
	}
	free(piece);
	return got < 0 || fsync(fd) ? errno : 0;
}

/* SQLite rebuilds the index by itself only if no other process has the database open. */
static enum err discard_index(const char *db_path, char problem[STORE_PROBLEM_BYTES])
{
	int error = wal_is_in_use(db_path) ? wal_index_invalidate(db_path) : 0;

	if (!error || error == ENOENT)
		return ERR_OK;
	return problem_say(problem, is_full(error) ? ERR_NO_SPACE : ERR_STORAGE,
			   "cannot write %s-shm: %s. Check the disk, and the owner and permissions "
			   "of the file",
			   db_path, strerror(error));
}

enum err wal_rewrite(const char *db_path, char problem[STORE_PROBLEM_BYTES])
{
	char *path = NULL;
	int fd, failed;
	enum err e;

	if (asprintf(&path, "%s-wal", db_path) < 0)
		return fault(ERR_NOMEM, "a path");
	fd = open(path, O_RDWR | O_CLOEXEC);
	failed = fd < 0 ? errno : rewrite(fd);
	/* A copy-on-write file system may have no space for that.  Without the cached pages,
	 * readers get only what is on the disk. */
	if (is_full(failed) && !fsync(fd) && !posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED))
		e = problem_say(problem, ERR_NO_SPACE,
				"cannot write %s: the disk is full. Free some space", path);
	else if (failed && failed != ENOENT)
		e = problem_say(problem, fault(ERR_STORAGE, "%s: %s", path, strerror(failed)),
				"cannot open %s for reading and writing: %s. Check the disk, and "
				"the owner and permissions of the file",
				path, strerror(failed));
	else
		e = discard_index(db_path, problem);
	if (fd >= 0)
		close(fd);
	free(path);
	return e;
}
