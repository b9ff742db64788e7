/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/files/users_copy.h"

#include "shim/base/crc32c.h"
#include "shim/base/log.h"
#include "shim/base/replace_file.h"
#include "shim/base/small_file.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#define RECORD_NAME "users" /* USERS_RECORD of shim/auth/users.h */

/* The name keeps a file of zeros from being valid. */
static uint32_t checksum(struct bytes record)
{
	return htole32(crc32c(crc32c(0, BYTES_LITERAL(RECORD_NAME)), record));
}

/* Returns an errno. */
static int read_copy(const char *data_dir, struct buffer *record)
{
	char path[PATH_MAX];
	uint32_t sum;
	int error;

	snprintf(path, sizeof(path), "%s/" USERS_COPY_NAME, data_dir);
	error = small_file_take(open(path, O_RDONLY | O_CLOEXEC), record);
	if (error || record->size < sizeof(sum))
		return error ? error : EBADMSG;
	record->size -= sizeof(sum);
	memcpy(&sum, buffer_end(record), sizeof(sum));
	return sum == checksum(buffer_bytes(record)) ? 0 : EBADMSG;
}

bool users_copy_read(const char *data_dir, struct buffer *record)
{
	return !read_copy(data_dir, record);
}

enum err users_copy_restore(const char *data_dir, struct conn *conn, bool *ret_is_valid)
{
	sqlite3_stmt *stmt = conn_stmt(conn, STMT_STATE_SET);
	struct buffer copy = BUFFER_INIT(USERS_COPY_BYTES_MAX);
	enum err e = stmt ? ERR_OK : conn->unprepared;
	int error = read_copy(data_dir, &copy);

	*ret_is_valid = !error;
	if (error == ENOMEM || error == EMFILE || error == ENFILE)
		e = fault(ERR_NOMEM, "cannot read " USERS_COPY_NAME ": %s", strerror(error));
	if (stmt && !error && copy.size) {
		sqlite3_bind_blob(stmt, 1, RECORD_NAME, sizeof(RECORD_NAME) - 1, SQLITE_STATIC);
		sqlite3_bind_blob64(stmt, 2, buffer_bytes(&copy).data, copy.size, SQLITE_STATIC);
		e = conn_run(conn, stmt);
	}
	buffer_fini(&copy);
	return e;
}

static bool write_copy(const char *data_dir, const char *path, struct bytes record)
{
	struct stat owner;
	const struct file_replacement file = {
		.path = path, .suffix = ".kedge.part", .mode = 0600, .owner = &owner};
	struct buffer copy = BUFFER_INIT(USERS_COPY_BYTES_MAX);
	uint32_t sum = checksum(record);
	bool ok = users_copy_read(data_dir, &copy) && bytes_equal(buffer_bytes(&copy), record);

	copy.size = 0;
	ok = ok || (buffer_append(&copy, record) &&
		    buffer_append(&copy, bytes_of(&sum, sizeof(sum))) && !stat(data_dir, &owner) &&
		    replace_file(&file, buffer_bytes(&copy)) && directory_sync(data_dir));
	buffer_fini(&copy);
	return ok;
}

static void update(const char *data_dir, struct conn *conn, bool has_changed)
{
	sqlite3_stmt *stmt = conn_stmt(conn, STMT_STATE_GET);
	struct bytes record = {0};
	char path[PATH_MAX];
	bool found = false, ok = stmt;

	snprintf(path, sizeof(path), "%s/" USERS_COPY_NAME, data_dir);
	if (ok) {
		sqlite3_bind_blob(stmt, 1, RECORD_NAME, sizeof(RECORD_NAME) - 1, SQLITE_STATIC);
		ok = !conn_step(conn, stmt, &found);
	}
	if (ok && found) {
		record.data = sqlite3_column_blob(stmt, 0);
		record.size = (size_t)sqlite3_column_bytes(stmt, 0);
		ok = record.data;
	}
	if (ok ? !write_copy(data_dir, path, record) : has_changed) {
		log_warn("cannot update the copy of the users; the next start tries again",
			 LOG_STRING("file", path), LOG_STRING("error", strerror(errno)));
		/* An empty file still shows that there may be users. */
		if (truncate(path, 0))
			unlink(path);
	}
	sqlite3_reset(stmt);
}

void users_copy_update(const char *data_dir, struct conn *conn)
{
	update(data_dir, conn, true);
}

void users_copy_check(const char *data_dir, struct conn *conn)
{
	update(data_dir, conn, false);
}
