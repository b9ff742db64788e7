/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/files/saved_db.h"

#include "shim/base/limits.h"
#include "shim/base/log.h"
#include "shim/base/small_file.h"
#include "shim/base/user_path.h"
#include "shim/store/files/datadir.h"
#include "shim/store/files/seen.h"
#include "shim/store/files/set_aside.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define RECORD_BYTES 256
#define WAL_NAME STORE_DB_NAME "-wal"

static enum err cannot(const char *verb, const char *path, char *problem)
{
	return problem_say(problem, ERR_STORAGE, "cannot %s %.300s: %s", verb, path,
			   strerror(errno));
}

/* --- the record ------------------------------------------------------------------------------- */

/* Writes the record that fits the present kedge.seen.  False: errno has the cause. */
static bool encode(const char *data_dir, const char *name, char ret_text[RECORD_BYTES])
{
	const int used = snprintf(ret_text, RECORD_BYTES, "%.64s\n", name);

	return small_file_read(PATH_IN(data_dir, SEEN_NAME), ret_text + used,
			       RECORD_BYTES - (size_t)used) >= 0;
}

/* kedge.seen is otherwise never synced, and has to agree with the record after a power cut. */
static bool sync_seen(const char *data_dir)
{
	int fd = open(PATH_IN(data_dir, SEEN_NAME), O_RDONLY | O_CLOEXEC);
	bool is_synced = fd >= 0 && !fsync(fd);

	if (fd >= 0)
		close(fd);
	return is_synced;
}

void saved_db_record(const char *data_dir, const char *directory)
{
	char text[RECORD_BYTES];

	if (!sync_seen(data_dir) || !encode(data_dir, strrchr(directory, '/') + 1, text) ||
	    !small_file_replace(PATH_IN(data_dir, SAVED_DB_NAME), bytes_of_string(text), 0600))
		log_warn("the next start will not use the copy of the deleted database, because "
			 "kedge cannot read " SEEN_NAME " or write " SAVED_DB_NAME,
			 LOG_STRING("error", strerror(errno)));
}

/* A passing error must not make the server start without its data. */
static enum err unless_missing(const char *path, char *problem)
{
	if (errno == ENOENT)
		return ERR_OK;
	return problem_say(problem, ERR_STORAGE,
			   "cannot look for the database that the server saved at its last stop: "
			   "%.300s: %s. Check the disk and the permissions. To start without that "
			   "database, delete " SAVED_DB_NAME,
			   path, strerror(errno));
}

struct saved_record {
	char directory[PATH_MAX]; /* empty: there is no valid record */
	bool is_missing;	  /* The copy is complete, and no database is in its place. */
	bool is_due;
};

static enum err read_record(const char *data_dir, struct saved_record *record, char *problem)
{
	char text[RECORD_BYTES], name[RECORD_BYTES], expected[RECORD_BYTES], path[PATH_MAX];
	struct stat database;

	*record = (struct saved_record){0};
	if (small_file_read(user_path_join(path, data_dir, SAVED_DB_NAME), text, sizeof(text)) < 0)
		return unless_missing(path, problem);
	snprintf(name, sizeof(name), "%.*s", (int)strcspn(text, "\n"), text);
	if (!set_aside_is_name(name))
		return ERR_OK;
	user_path_join(record->directory, data_dir, name);
	/* An SQLite program that opens the missing database leaves an empty file. */
	if (lstat(user_path_join(path, data_dir, STORE_DB_NAME), &database)) {
		if (errno != ENOENT)
			return unless_missing(path, problem);
	} else if (!S_ISREG(database.st_mode) || database.st_size) {
		return ERR_OK;
	}
	if (access(user_path_join(path, record->directory, STORE_DB_NAME), F_OK))
		return unless_missing(path, problem);
	record->is_missing = true;
	if (!encode(data_dir, name, expected))
		return unless_missing(SEEN_NAME, problem);
	record->is_due = !strcmp(text, expected);
	return ERR_OK;
}

bool saved_db_is_due(const char *data_dir)
{
	char ignored[PROBLEM_BYTES];
	struct saved_record record;

	return !read_record(data_dir, &record, ignored) && record.is_due;
}

bool saved_db_or_database_exists(const char *data_dir)
{
	return user_path_may_exist(PATH_IN(data_dir, STORE_DB_NAME)) || saved_db_is_due(data_dir);
}

/* A link to the WAL that is in use must not stay in the copy's directory, and an empty directory
 * would count as a kept database. */
static enum err forget(const char *data_dir, const char *directory, char *problem)
{
	const char *path = PATH_IN(data_dir, SAVED_DB_NAME);
	char ignored[PROBLEM_BYTES];

	if (directory[0]) {
		(void)datadir_remove_stray_links(PATH_IN(directory, STORE_DB_NAME), ignored);
		(void)rmdir(directory);
	}
	if (unlink(path) && errno != ENOENT)
		return cannot("remove", path, problem);
	return datadir_sync(data_dir, problem);
}

/* --- putting the copy back -------------------------------------------------------------------- */

static bool are_equal(const char *first_path, const char *second_path)
{
	FILE *first = fopen(first_path, "re"), *second = fopen(second_path, "re");
	char ours[4 * KIB], theirs[sizeof(ours)];
	bool is_equal = first && second;

	for (size_t size = sizeof(ours); is_equal && size == sizeof(ours);) {
		size = fread(ours, 1, sizeof(ours), first);
		is_equal = fread(theirs, 1, sizeof(theirs), second) == size &&
			   !memcmp(ours, theirs, size) && !ferror(first) && !ferror(second);
	}
	if (first)
		fclose(first);
	if (second)
		fclose(second);
	return is_equal;
}

/* A WAL in the data directory is normally the original of the saved one.  Any other must not meet
 * the saved database, and may be the only copy of its commits. */
static enum err remove_wal(const char *data_dir, const char *directory, char *problem)
{
	const char *wal = PATH_IN(data_dir, WAL_NAME);
	char left[PATH_MAX], kept[PATH_MAX + sizeof("-wal")];
	enum err e;

	if (!user_path_exists(wal))
		return ERR_OK;
	if (are_equal(wal, PATH_IN(directory, WAL_NAME)))
		return unlink(wal) ? cannot("remove", wal, problem) : ERR_OK;
	e = set_aside_path(data_dir, "left", left, problem);
	if (e)
		return e;
	snprintf(kept, sizeof(kept), "%s-wal", left);
	return rename(wal, kept) ? cannot("rename", wal, problem) : ERR_OK;
}

/* They would also keep a server that was reset from starting with a new database. */
static enum err remove_leftovers(const char *data_dir, const char *directory, char *problem)
{
	const char *index = PATH_IN(data_dir, STORE_DB_NAME "-shm");
	enum err e = remove_wal(data_dir, directory, problem);

	return !e && unlink(index) && errno != ENOENT ? cannot("remove", index, problem) : e;
}

static enum err move_into_place(const char *data_dir, const char *directory, char *problem)
{
	enum err e = set_aside_rename(PATH_IN(directory, STORE_DB_NAME),
				      PATH_IN(data_dir, STORE_DB_NAME), problem);

	if (!e)
		log_warn(
			"the database was missing, so kedge has put back the copy that it saved at "
			"its last stop",
			LOG_STRING("directory", directory));
	return e;
}

enum err saved_db_put_back(const char *data_dir, char problem[PROBLEM_BYTES])
{
	struct saved_record record;
	enum err e;

	if (!user_path_exists(PATH_IN(data_dir, SAVED_DB_NAME)))
		return ERR_OK;
	e = read_record(data_dir, &record, problem);
	if (!e && record.is_missing)
		e = remove_leftovers(data_dir, record.directory, problem);
	if (!e && record.is_due)
		e = move_into_place(data_dir, record.directory, problem);
	else if (!e && record.is_missing)
		log_warn("kedge does not use the copy of the deleted database that it saved, "
			 "because " SEEN_NAME " was removed or has changed since. "
			 "That copy may have writes that exist nowhere else",
			 LOG_STRING("directory", record.directory));
	return e ? e : forget(data_dir, record.directory, problem);
}

enum err saved_db_lock_and_put_back(const char *data_dir, char problem[PROBLEM_BYTES])
{
	int lock_fd = -1;
	enum err e;

	if (!user_path_exists(PATH_IN(data_dir, SAVED_DB_NAME)))
		return ERR_OK;
	e = datadir_lock(data_dir, &lock_fd, problem);
	if (!e)
		e = saved_db_put_back(data_dir, problem);
	datadir_unlock(lock_fd);
	return e;
}
