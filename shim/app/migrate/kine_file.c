/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/migrate/kine_file.h"

#include "shim/base/buffer.h"
#include "shim/base/small_file.h"
#include "shim/store/db/conn.h"
#include "shim/store/db/schema.h"
#include "shim/store/db/wal.h"
#include "shim/store/files/trailer.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* https://www.sqlite.org/fileformat2.html, section 1.3: 2 where there is a WAL. */
#define READ_VERSION_AT 19
#define WITH_WAL 2

/* Where a process that has the file open holds a lock, all the time where there is a WAL. */
#define LOCKS_AT 0x40000000
#define LOCKS_BYTES 512

/* --- a file system that is only read ---------------------------------------------------------- */

#define READING_VFS "kedge-reading"
#define TEMPORARY                                                                                  \
	(SQLITE_OPEN_TEMP_DB | SQLITE_OPEN_TRANSIENT_DB | SQLITE_OPEN_TEMP_JOURNAL |               \
	 SQLITE_OPEN_SUBJOURNAL)

static sqlite3_vfs *without_locks;

static int open_to_read(sqlite3_vfs *vfs, const char *name, sqlite3_file *file, int flags,
			int *ret_flags)
{
	(void)vfs;
	if (!(flags & TEMPORARY)) {
		flags &= ~(SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_DELETEONCLOSE);
		flags |= SQLITE_OPEN_READONLY;
	}
	return without_locks->xOpen(without_locks, name, file, flags, ret_flags);
}

static int delete_nothing(sqlite3_vfs *vfs, const char *name, int sync_folder)
{
	(void)vfs;
	(void)name;
	(void)sync_folder;
	return SQLITE_IOERR_DELETE;
}

static void register_reading(void)
{
	static sqlite3_vfs reading;

	without_locks = sqlite3_vfs_find("unix-none");
	assert(without_locks); /* part of every SQLite on Linux */
	reading = *without_locks;
	reading.zName = READING_VFS;
	reading.xOpen = open_to_read;
	reading.xDelete = delete_nothing;
	sqlite3_vfs_register(&reading, 0);
}

/* --- opening ---------------------------------------------------------------------------------- */

enum err kine_file_failed(const struct kine_file *file, int code, char problem[STORE_PROBLEM_BYTES])
{
	int kind = code & 0xff;

	if (code == SQLITE_READONLY_ROLLBACK)
		return problem_say(
			problem, ERR_STORAGE,
			"cannot read %s: it has an interrupted transaction that must be rolled "
			"back first. Copy the file and %s-journal into an empty directory, run "
			"`sqlite3 COPY 'PRAGMA quick_check'`, and import the copy",
			file->path, file->path);
	if (kind == SQLITE_CORRUPT || kind == SQLITE_NOTADB)
		return problem_say(problem, ERR_DAMAGED,
				   "cannot read %s: the file is corrupt (%s). Stop k3s or kine, "
				   "and copy the file again together with its -wal file",
				   file->path, sqlite3_errmsg(file->db));
	return problem_say(
		problem, ERR_STORAGE,
		"cannot read %s: %s. Check the owner and permissions of the file and its directory",
		file->path, sqlite3_errmsg(file->db));
}

/* Locks of other processes alone are told, whatever the mode in which the file is open. */
static void look_for_user(struct kine_file *file)
{
	struct flock lock = {
		.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = LOCKS_AT, .l_len = LOCKS_BYTES};

	file->is_used = !fcntl(file->fd, F_GETLK, &lock) && lock.l_type != F_UNLCK;
	file->user = file->is_used ? lock.l_pid : 0;
}

static bool has_wal_mode(const struct kine_file *file)
{
	uint8_t version = 0;

	return file_read_fully(file->fd, &version, 1, READ_VERSION_AT) && version == WITH_WAL;
}

/* As a URI, in which every character may stand as %XX. */
static char *immutable_uri(const char *path)
{
	struct buffer uri = BUFFER_INIT(3 * strlen(path) + 32);
	bool ok = buffer_append(&uri, BYTES_LITERAL("file:"));
	char *text = NULL;

	for (; ok && *path; path++)
		ok = buffer_append_format(&uri, "%%%02x", (uint8_t)*path);
	if (ok && buffer_append(&uri, BYTES_LITERAL("?immutable=1")))
		text = strndup((const char *)buffer_bytes(&uri).data, uri.size);
	buffer_fini(&uri);
	return text;
}

/* SQLite makes a WAL where the file wants one and none is there, unless it is told that nobody can
 * write. */
static int open_unused(struct kine_file *file)
{
	const int flags = SQLITE_OPEN_READONLY | SQLITE_OPEN_NOMUTEX;
	char *uri;
	int code;

	if (!has_wal_mode(file) || file->wal_state.st_size)
		return sqlite3_open_v2(file->path, &file->db, flags, READING_VFS);
	uri = immutable_uri(file->path);
	if (!uri)
		return SQLITE_NOMEM;
	code = sqlite3_open_v2(uri, &file->db, flags | SQLITE_OPEN_URI, READING_VFS);
	free(uri);
	return code;
}

static enum err open_database(struct kine_file *file, char *problem)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	int code;

	conn_configure_library();
	pthread_once(&once, register_reading);
	if (file->is_used)
		code = sqlite3_open_v2(file->path, &file->db,
				       SQLITE_OPEN_READONLY | SQLITE_OPEN_NOMUTEX, NULL);
	else
		code = open_unused(file);
	if (code == SQLITE_OK)
		code = sqlite3_db_config(file->db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
	if (code == SQLITE_OK && !file->is_used) /* the WAL's index in memory of our own */
		code = sqlite3_exec(file->db, "PRAGMA locking_mode=EXCLUSIVE", NULL, NULL, NULL);
	if (code != SQLITE_OK)
		return kine_file_failed(file, code, problem);
	sqlite3_extended_result_codes(file->db, 1);
	sqlite3_busy_timeout(file->db, BUSY_TIMEOUT_MS);
	return ERR_OK;
}

enum err kine_file_open(struct kine_file *file, const char *path, char problem[STORE_PROBLEM_BYTES])
{
	enum err e;

	*file = (struct kine_file){.path = path};
	if (asprintf(&file->wal_path, "%s-wal", path) < 0) {
		file->wal_path = NULL;
		return problem_say(problem, fault(ERR_NOMEM, "a path"), "out of memory");
	}
	file->fd = open(path, O_RDONLY | O_CLOEXEC);
	if (file->fd >= 0 && !fstat(file->fd, &file->state)) {
		(void)stat(file->wal_path, &file->wal_state); /* a missing one has no bytes */
		look_for_user(file);
		e = open_database(file, problem);
	} else {
		e = problem_say(problem, ERR_STORAGE, "cannot read %s: %s", path, strerror(errno));
	}
	if (e)
		kine_file_close(file);
	return e;
}

void kine_file_close(struct kine_file *file)
{
	if (!file->wal_path)
		return;
	sqlite3_close(file->db);
	if (file->fd >= 0)
		close(file->fd);
	free(file->wal_path);
	*file = (struct kine_file){.db = NULL};
}

/* --- what is not in it ------------------------------------------------------------------------ */

static void remark_user(const struct kine_file *file, struct source *source)
{
	char name[32], path[64];

	snprintf(path, sizeof(path), "/proc/%d/comm", (int)file->user);
	if (small_file_read(path, name, sizeof(name)) <= 0)
		snprintf(name, sizeof(name), "another process");
	name[strcspn(name, "\n")] = 0;
	source_remark(source, EXTENT_SHORT,
		      "%s is open in %s (process %d), which may still write to it. Writes after "
		      "revision %lld were NOT imported. For the final migration, stop that process "
		      "(`systemctl stop k3s`), then import into a new directory.",
		      file->path, name, (int)file->user, (long long)source->revision);
}

/* The folder of a control plane has its certificates beside that of the database.  There SQLite
 * takes the WAL away when all of it is in the file, and nobody else does. */
static bool is_at_home(const char *path)
{
	char *of_k3s = path_beside(path, "../tls"), *of_k0s = path_beside(path, "../pki");
	bool found = (of_k3s && !access(of_k3s, F_OK)) || (of_k0s && !access(of_k0s, F_OK));

	free(of_k3s);
	free(of_k0s);
	return found;
}

void kine_file_remark(const struct kine_file *file, struct source *source)
{
	enum wal_sight sight;

	if (file->is_used) {
		remark_user(file, source);
		return;
	}
	if (has_wal_mode(file) && !file->wal_state.st_size && !is_at_home(file->path))
		source_remark(source, EXTENT_UNSURE,
			      "%s does not exist. This is normal after a clean stop of k3s and for "
			      "a copy made with `sqlite3 .backup`. If k3s was running or had been "
			      "killed when the database was copied, the latest writes are missing: "
			      "copy both files.",
			      file->wal_path);
	sight = wal_look(file->wal_path);
	if (sight == WAL_DAMAGED)
		source_remark(source, EXTENT_SHORT,
			      "%s is corrupt partway through, and writes after the corruption were "
			      "NOT imported. If the file is a copy, copy it again. k3s cannot read "
			      "past the corruption either.",
			      file->wal_path);
	else if (sight == WAL_CUT)
		source_remark(source, EXTENT_UNSURE,
			      "%s ends in an incomplete write. If k3s was killed, that write was "
			      "never acknowledged. If the file is a truncated copy, all later "
			      "writes are missing: compare its size with the original.",
			      file->wal_path);
}

static bool is_same(const struct stat *before, const char *path)
{
	struct stat now = {0};

	(void)stat(path, &now);
	return now.st_ino == before->st_ino && now.st_size == before->st_size &&
	       now.st_mtim.tv_sec == before->st_mtim.tv_sec &&
	       now.st_mtim.tv_nsec == before->st_mtim.tv_nsec;
}

enum err kine_file_check(const struct kine_file *file, char problem[STORE_PROBLEM_BYTES])
{
	if (file->is_used ||
	    (is_same(&file->state, file->path) && is_same(&file->wal_state, file->wal_path)))
		return ERR_OK;
	return problem_say(problem, ERR_STORAGE,
			   "cannot import %s: the file changed while it was being read. Stop "
			   "k3s or any other process that has it open, and import again",
			   file->path);
}
