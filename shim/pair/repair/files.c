/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/repair/files.h"

#include "shim/base/disk_space.h"
#include "shim/base/log.h"
#include "shim/repair/install.h"
#include "shim/store/files/backup.h"
#include "shim/store/files/datadir.h"
#include "shim/store/files/set_aside.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#define OUTGOING REPAIR_DONOR "-out"
#define SECTOR_BYTES 4096
#define CANCEL_CHECK_STEPS 1000 /* of SQLite's virtual machine */

static const char *const suffixes[] = {"", "-wal"};

static const char *path_of(char path[PATH_MAX], const char *directory, const char *name,
			   const char *suffix)
{
	if (snprintf(path, PATH_MAX, "%s/%s%s", directory, name, suffix) >= PATH_MAX)
		path[0] = 0;
	return path;
}

/* --- the data directory ----------------------------------------------------------------------- */

bool repair_files_have_room(const char *data_dir, int64_t more_bytes)
{
	struct disk_space disk = disk_space_of(data_dir);
	int64_t needed = more_bytes;
	char path[PATH_MAX];
	struct stat file;

	if (!stat(path_of(path, data_dir, STORE_DB_NAME, ""), &file))
		needed += file.st_size;
	return disk.free_bytes - disk.reserve_bytes > needed;
}

int repair_files_count(const char *data_dir)
{
	return repair_log_count(data_dir, 1);
}

enum err repair_files_set_aside(const char *data_dir, char problem[PROBLEM_BYTES])
{
	char directory[PATH_MAX], path[PATH_MAX];
	enum err e = set_aside_path(data_dir, REPAIR_KIND, directory, problem);

	if (!e && mkdir(directory, 0700))
		e = problem_say(problem, ERR_STORAGE, "cannot create %s: %s", directory,
				strerror(errno));
	if (e)
		return e;
	e = set_aside_database(data_dir, path_of(path, directory, STORE_DB_NAME, ""), problem);
	if (e)
		rmdir(directory); /* an empty one would count as a kept database */
	else
		e = datadir_sync(directory, problem);
	if (e)
		return e;
	(void)repair_log_add(data_dir, problem); /* The database has moved in any case. */
	log_warn("pair: moved the corrupt database aside; this member takes a copy from "
		 "its peer. No action is needed, whatever other lines about this database "
		 "advise",
		 LOG_STRING("directory", directory));
	install_remove_oldest(data_dir);
	return ERR_OK;
}

void repair_files_clean(const char *data_dir)
{
	char path[PATH_MAX];
	DIR *stand_in;
	int fd;

	unlink(path_of(path, data_dir, OUTGOING, ""));
	unlink(path_of(path, data_dir, OUTGOING, "-journal"));
	fd = open(path_of(path, data_dir, REPAIR_STAND_IN, ""),
		  O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0)
		return;
	stand_in = fdopendir(fd);
	if (!stand_in) {
		close(fd);
		return;
	}
	for (const struct dirent *entry; (entry = readdir(stand_in));)
		unlinkat(fd, entry->d_name, 0);
	closedir(stand_in);
	rmdir(path);
}

/* --- the donor -------------------------------------------------------------------------------- */

static int should_stop(void *is_cancelled)
{
	return atomic_load((atomic_bool *)is_cancelled);
}

/* Unlike a snapshot, this copy has the whole history, and placeholders do not make it fail. */
static enum err copy_database(const char *data_dir, const char *to, atomic_bool *is_cancelled)
{
	char from[PATH_MAX];
	struct conn conn = {0};
	enum err e = repair_files_have_room(data_dir, 0) ? part_create(to) : ERR_NO_SPACE;

	if (!e)
		e = conn_open(&conn, path_of(from, data_dir, STORE_DB_NAME, ""), CONN_READ, false);
	if (!e)
		e = conn_exec(&conn, "PRAGMA query_only=OFF");
	if (!e) {
		sqlite3_progress_handler(conn.db, CANCEL_CHECK_STEPS, should_stop, is_cancelled);
		e = conn_copy_into(&conn, to);
	}
	conn_close(&conn);
	return e;
}

static enum err open_both(struct donor_file *file, const char *data_dir, const char *name,
			  int flags)
{
	char path[PATH_MAX];

	file->is_open = true;
	file->fds[0] = file->fds[1] = -1;
	for (int i = 0; i < 2; i++) {
		file->fds[i] =
			open(path_of(path, data_dir, name, suffixes[i]), flags | O_CLOEXEC, 0600);
		if (file->fds[i] < 0 && (!i || errno != ENOENT))
			return fault(ERR_STORAGE, "cannot open %s: %s", path, strerror(errno));
	}
	return ERR_OK;
}

enum err donor_file_open(struct donor_file *file, const char *data_dir, enum donor_source source,
			 atomic_bool *is_cancelled)
{
	char name[NAME_MAX] = STORE_DB_NAME, copy[PATH_MAX];
	struct stat database, wal = {0};
	enum err e = ERR_OK;

	path_of(copy, data_dir, OUTGOING, "");
	if (source == DONOR_SET_ASIDE)
		snprintf(name, sizeof(name), STORE_DB_NAME "." REPAIR_KIND "-%d/" STORE_DB_NAME,
			 set_aside_usage(data_dir, REPAIR_KIND).newest);
	if (source == DONOR_OPEN)
		e = copy_database(data_dir, copy, is_cancelled);
	if (!e)
		e = open_both(file, data_dir, source == DONOR_OPEN ? OUTGOING : name, O_RDONLY);
	unlink(copy);
	if (e)
		return e;
	if (fstat(file->fds[0], &database) || (file->fds[1] >= 0 && fstat(file->fds[1], &wal)))
		return fault(ERR_STORAGE, "cannot access %s: %s", name, strerror(errno));
	file->database_bytes = database.st_size;
	file->total_bytes = database.st_size + wal.st_size;
	return ERR_OK;
}

enum err donor_file_create(struct donor_file *file, const char *data_dir)
{
	donor_file_remove(data_dir);
	if (!repair_files_have_room(data_dir, file->total_bytes))
		return ERR_NO_SPACE;
	return open_both(file, data_dir, REPAIR_DONOR, O_WRONLY | O_CREAT | O_EXCL);
}

enum err donor_file_read(const struct donor_file *file, int64_t offset, struct buffer *out)
{
	bool is_wal = offset >= file->database_bytes;
	int64_t left = (is_wal ? file->total_bytes : file->database_bytes) - offset;
	size_t size = (size_t)MIN(left, (int64_t)out->bytes_max);

	if (!buffer_reserve(out, size))
		return fault(ERR_NOMEM, "a part of the database");
	if (is_wal)
		offset -= file->database_bytes;
	for (size_t at = 0; at < size; at += SECTOR_BYTES) {
		size_t count = MIN(size - at, SECTOR_BYTES);

		if (pread(file->fds[is_wal], buffer_end(out), count, offset + (int64_t)at) !=
		    (ssize_t)count)
			memset(buffer_end(out), 0, count);
		out->size += count;
	}
	return ERR_OK;
}

enum err donor_file_write(const struct donor_file *file, int64_t offset, struct bytes data)
{
	bool is_wal = offset >= file->database_bytes;
	ssize_t count = pwrite(file->fds[is_wal], data.data, data.size,
			       is_wal ? offset - file->database_bytes : offset);

	if (count < 0 && errno != ENOSPC && errno != EDQUOT)
		return fault(ERR_STORAGE, "cannot write " REPAIR_DONOR ": %s", strerror(errno));
	return count == (ssize_t)data.size ? ERR_OK : ERR_NO_SPACE;
}

void donor_file_close(struct donor_file *file)
{
	for (int i = 0; i < 2 && file->is_open; i++)
		if (file->fds[i] >= 0)
			close(file->fds[i]);
	*file = (struct donor_file){0};
}

void donor_file_remove(const char *data_dir)
{
	char path[PATH_MAX];

	for (int i = 0; i < 2; i++)
		unlink(path_of(path, data_dir, REPAIR_DONOR, suffixes[i]));
}
