/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/files/deleted_db.h"

#include "shim/base/limits.h"
#include "shim/base/log.h"
#include "shim/base/user_path.h"
#include "shim/store/files/datadir.h"
#include "shim/store/files/saved_db.h"
#include "shim/store/files/set_aside.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#define PIECE_BYTES (16 * MIB)
#define SAVED "the database was deleted while the server was running, so kedge has saved it. "

/* Returns a duplicate of a descriptor whose file has or had this path, or -1.  With a place, it
 * skips the files that a defragmentation has replaced, which have had the same path. */
static int duplicate(const glob_t *links, const char *path, const struct place *place)
{
	const size_t size = strlen(path);

	for (size_t i = 0; i < links->gl_pathc; i++) {
		const char *link = links->gl_pathv[i];
		const int fd = (int)strtol(strrchr(link, '/') + 1, NULL, 10);
		char target[PATH_MAX + 32] = "";

		if (readlink(link, target, sizeof(target) - 1) > 0 &&
		    !strncmp(target, path, size) &&
		    (!target[size] || !strcmp(target + size, " (deleted)")) &&
		    (!place || place_is_file(place, fd)))
			return fcntl(fd, F_DUPFD_CLOEXEC, 0);
	}
	return -1;
}

struct deleted_db deleted_db_open(const struct place *place, const char *db_path)
{
	struct deleted_db deleted = {-1, -1};
	char directory[PATH_MAX], path[PATH_MAX + 32];
	glob_t links = {0};

	if (place_holds(place, db_path) || !realpath(user_path_directory(db_path, path), directory))
		return deleted;
	(void)glob("/proc/self/fd/*", GLOB_NOSORT, NULL, &links);
	snprintf(path, sizeof(path), "%s/" STORE_DB_NAME " (deleted)", directory);
	deleted.database = duplicate(&links, path, place);
	snprintf(path, sizeof(path), "%s/" STORE_DB_NAME "-wal", directory);
	if (deleted.database >= 0)
		deleted.wal = duplicate(&links, path, NULL);
	globfree(&links);
	return deleted;
}

/* The copy gets its name only when it is complete.  Returns an errno. */
static int copy_file(int from, const char *directory, const char *name)
{
	char path[PATH_MAX + 32], part[PATH_MAX + 48];
	ssize_t size;
	off_t offset = 0;
	int to, error = 0;

	snprintf(path, sizeof(path), "%s/%s", directory, name);
	snprintf(part, sizeof(part), "%s.part", path);
	to = open(part, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (to < 0)
		return errno;
	do
		size = sendfile(to, from, &offset, PIECE_BYTES);
	while (size > 0);
	if (size < 0 || fsync(to) || rename(part, path)) {
		error = errno;
		unlink(part);
	}
	close(to);
	return error;
}

static enum err save_file(int from, const char *directory, const char *name, char *problem)
{
	int error = copy_file(from, directory, name);

	return error ? problem_say(problem, ERR_STORAGE, "%s", strerror(error))
		     : datadir_sync(directory, problem);
}

/* The database is last, because it would look complete without its WAL. */
static enum err copy_files(const struct deleted_db *deleted, const char *data_dir,
			   const char *directory, char *problem)
{
	enum err e = ERR_OK;

	if (mkdir(directory, 0700))
		return problem_say(problem, ERR_STORAGE, "%s", strerror(errno));
	saved_db_record(data_dir, directory);
	if (deleted->wal >= 0)
		e = save_file(deleted->wal, directory, STORE_DB_NAME "-wal", problem);
	return e ? e : save_file(deleted->database, directory, STORE_DB_NAME, problem);
}

void deleted_db_save(struct deleted_db *deleted, const char *data_dir)
{
	char directory[PATH_MAX], problem[PROBLEM_BYTES] = "";

	if (deleted->database < 0)
		return;
	if (set_aside_path(data_dir, "former", directory, problem) ||
	    copy_files(deleted, data_dir, directory, problem))
		log_error("the database was deleted while the server was running, and it cannot be "
			  "saved",
			  LOG_STRING("error", problem));
	else
		log_warn(saved_db_is_due(data_dir)
				 ? SAVED "The next start uses this copy if " STORE_DB_NAME
					 " is still missing"
				 : SAVED "To use it again, see the manual's how-to/repair-data.md",
			 LOG_STRING("directory", directory));
	close(deleted->database);
	if (deleted->wal >= 0)
		close(deleted->wal);
}
