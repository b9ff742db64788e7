/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/audit_file.h"

#include "shim/base/line_writer.h"
#include "shim/base/log.h"
#include "shim/base/user_path.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* The writer's thread has all but `lines` while that runs. */
struct audit_file {
	struct audit_file_config config;
	char *path; /* NULL: stdout */
	int fd;	    /* -1: it has to be opened */
	int64_t bytes;
	bool is_failing;
	struct line_writer lines;
};

static struct audit_file *_Atomic current;
static _Atomic uint64_t lost_before; /* by files that were closed */

/* --- which file ------------------------------------------------------------------------------- */

/* A FIFO that nobody reads must not hold up the start; later it may hold up the writer. */
static bool open_file(struct audit_file *file)
{
	struct stat is;

	file->fd = open(file->path, O_WRONLY | O_APPEND | O_CREAT | O_NONBLOCK | O_CLOEXEC, 0600);
	if (file->fd >= 0)
		fcntl(file->fd, F_SETFL, O_APPEND);
	file->bytes = file->fd >= 0 && !fstat(file->fd, &is) ? is.st_size : 0;
	return file->fd >= 0;
}

/* Somebody moved it away, or removed it. */
static bool has_gone(const struct audit_file *file)
{
	struct stat named, open;

	return stat(file->path, &named) || fstat(file->fd, &open) || named.st_ino != open.st_ino ||
	       named.st_dev != open.st_dev;
}

/* FILE.1 becomes FILE.2 and so on, FILE becomes FILE.1.  For a symbolic link, FILE is its target.
 * A pipe or a device is not rotated: false. */
static bool move_on(const struct audit_file *file)
{
	char path[PATH_MAX], from[PATH_MAX + 24], to[PATH_MAX + 24];

	if (user_path_resolve(file->path, path) != USER_PATH_FILE)
		return false;
	for (int64_t i = file->config.kept_max; i > 0; i--) {
		snprintf(to, sizeof(to), "%s.%lld", path, (long long)i);
		if (i > 1)
			snprintf(from, sizeof(from), "%s.%lld", path, (long long)i - 1);
		else
			snprintf(from, sizeof(from), "%s", path);
		rename(from, to);
	}
	if (!file->config.kept_max)
		unlink(path);
	return true;
}

static bool find_file(struct audit_file *file, size_t size)
{
	bool is_full = file->config.bytes_max && file->bytes &&
		       file->bytes + (int64_t)size > file->config.bytes_max;

	if (!file->path)
		return true;
	if (file->fd >= 0 && (has_gone(file) || (is_full && move_on(file)))) {
		close(file->fd);
		file->fd = -1;
	}
	return file->fd >= 0 || open_file(file);
}

/* --- lines ------------------------------------------------------------------------------------ */

/* A line is there whole or not at all: of one that a full disk cut off, the rest is taken away. */
static bool write_whole(struct audit_file *file, const char *line, size_t size)
{
	size_t done = 0;

	if (!find_file(file, size))
		return false;
	while (done < size) {
		ssize_t written = write(file->fd, line + done, size - done);

		if (written < 0 && errno != EINTR)
			break;
		done += written > 0 ? (size_t)written : 0;
	}
	if (done < size && done && file->path && ftruncate(file->fd, file->bytes))
		done = 0;
	file->bytes += done == size ? (int64_t)size : 0;
	return done == size;
}

/* The file itself reports a gap only if it recovers before the process ends. */
static bool write_line(void *context, const char *line, size_t size)
{
	struct audit_file *file = context;
	const bool was_failing = file->is_failing;

	file->is_failing = !write_whole(file, line, size);
	if (file->is_failing && !was_failing)
		log_warn("cannot write the audit log, so its entries are dropped",
			 LOG_STRING("why", strerror(errno)));
	return !file->is_failing;
}

bool audit_file_put(const char *line, size_t size)
{
	struct audit_file *file = atomic_load_explicit(&current, memory_order_acquire);

	if (file)
		line_writer_put(&file->lines, line, size);
	return file != NULL;
}

uint64_t audit_file_lost(void)
{
	const struct audit_file *file = atomic_load_explicit(&current, memory_order_acquire);

	return atomic_load(&lost_before) + (file ? atomic_load(&file->lines.lost) : 0);
}

/* --- life ------------------------------------------------------------------------------------- */

static void file_free(struct audit_file *file)
{
	if (file->path && file->fd >= 0)
		close(file->fd);
	free(file->path);
	free(file);
}

static enum err say(char problem[AUDIT_PROBLEM_BYTES], const char *path, int why)
{
	snprintf(problem, AUDIT_PROBLEM_BYTES, "cannot write the audit log %.300s: %s", path,
		 strerror(why));
	return ERR_MALFORMED;
}

enum err audit_file_open(const struct audit_file_config *config, char problem[AUDIT_PROBLEM_BYTES])
{
	bool is_stdout = !strcmp(config->path, "-");
	struct audit_file *file = calloc(1, sizeof(*file));
	int why = ENOMEM;

	if (!file)
		return say(problem, config->path, why);
	file->config = *config;
	file->fd = is_stdout ? STDOUT_FILENO : -1;
	file->path = is_stdout ? NULL : strdup(config->path);
	file->lines.thread_name = "kedge-audit";
	file->lines.gap = "audit log entries were dropped because they could not be written";
	file->lines.is_audit = true;
	file->lines.write = write_line;
	file->lines.context = file;
	if (is_stdout || file->path)
		why = is_stdout || open_file(file) ? 0 : errno;
	/* A disk that is full has room again one day. */
	if (!why || why == ENOSPC || why == EDQUOT)
		why = line_writer_start(&file->lines);
	if (why) {
		file_free(file);
		return say(problem, config->path, why);
	}
	atomic_store_explicit(&current, file, memory_order_release);
	return ERR_OK;
}

void audit_file_close(void)
{
	struct audit_file *file = atomic_exchange(&current, NULL);

	if (!file)
		return;
	if (line_writer_stop(&file->lines)) { /* else it ends with the process */
		atomic_fetch_add(&lost_before, atomic_load(&file->lines.lost));
		file_free(file);
	}
}
