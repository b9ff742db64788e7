/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/audit.h"

#include "shim/base/audit_file.h"
#include "shim/base/buffer.h"
#include "shim/base/log.h"
#include "shim/base/small_file.h"
#include "shim/base/time_text.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define FIELDS_MAX 14
#define NO_LOGIN UINT32_MAX /* what the kernel says of daemons */

/* --- a line ----------------------------------------------------------------------------------- */

static size_t add_string(struct log_field *fields, size_t count, const char *name, const char *text)
{
	if (text && text[0])
		fields[count++] = (struct log_field)LOG_STRING(name, text);
	return count;
}

static void list_fields(const struct audit_entry *entry, struct log_field fields[FIELDS_MAX])
{
	size_t count = add_string(fields, 0, "verb", entry->verb);

	if (entry->object.size)
		fields[count++] = (struct log_field)LOG_BYTES("object", entry->object);
	count = add_string(fields, count, "user", entry->user);
	count = add_string(fields, count, "reported_user", entry->reported_user);
	count = add_string(fields, count, "authenticated_by", entry->authenticated_by);
	count = add_string(fields, count, "certificate", entry->certificate);
	count = add_string(fields, count, "groups", entry->groups);
	count = add_string(fields, count, "source", entry->source);
	if (entry->process)
		fields[count++] = (struct log_field)LOG_INT("process", entry->process);
	count = add_string(fields, count, "result", entry->result ? entry->result : "done");
	count = add_string(fields, count, "detail", entry->detail);
	if (entry->revision)
		fields[count++] = (struct log_field)LOG_INT("revision", entry->revision);
	count = add_string(fields, count, "time", entry->time);
	fields[count] = (struct log_field){.name = NULL};
}

void audit_put(const struct audit_entry *entry)
{
	enum log_level level = entry->result ? LOG_WARN : LOG_INFO;
	struct log_field fields[FIELDS_MAX];
	char line[LOG_LINE_BYTES_MAX];

	list_fields(entry, fields);
	if (!audit_file_put(line, log_format_json(line, level, "audit", "audit", fields)))
		log_line(level, __FILE__, __LINE__, "audit", fields);
}

/* --- who -------------------------------------------------------------------------------------- */

void audit_user(uid_t uid, pid_t pid, char ret_user[AUDIT_USER_BYTES])
{
	char path[64];
	uint32_t login;

	snprintf(path, sizeof(path), "/proc/%d/loginuid", (int)pid);
	login = (uint32_t)small_file_number(path, "", NO_LOGIN);
	if (login == NO_LOGIN || login == uid)
		snprintf(ret_user, AUDIT_USER_BYTES, "uid %u", uid);
	else
		snprintf(ret_user, AUDIT_USER_BYTES, "uid %u (login %u)", uid, login);
}

/* --- what verbs leave --------------------------------------------------------------------------
 *
 * Texts that end with NUL, in the order of `left_texts`; MARK begins an entry, so that one that was
 * cut off by a crash costs itself alone. */

#define MARK "audit 1"

enum { LEFT_TIME, LEFT_VERB, LEFT_OBJECT, LEFT_USER, LEFT_RESULT, LEFT_DETAIL, LEFT_COUNT };

/* Root must not be led elsewhere by whoever owns the folder. */
static int open_left(const char *data_dir, int flags)
{
	char path[4096];
	struct stat is;
	int fd;

	if (snprintf(path, sizeof(path), "%s/sync/audit.left", data_dir) >= (int)sizeof(path))
		return -1;
	fd = open(path, flags | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600);
	if (fd >= 0 && (fstat(fd, &is) || !S_ISREG(is.st_mode) || is.st_nlink != 1)) {
		close(fd);
		return -1;
	}
	return fd;
}

/* The server may run as who owns the folder. */
static void give_to_owner(const char *data_dir, int fd)
{
	struct stat folder, file;

	if (!stat(data_dir, &folder) && !fstat(fd, &file) && folder.st_uid != file.st_uid &&
	    fchown(fd, folder.st_uid, folder.st_gid))
		log_debug("cannot set the owner of the pending audit file; this command may be "
			  "missing from the audit log");
}

static bool add_text(struct buffer *left, const char *text)
{
	return buffer_append(left, bytes_of(text ? text : "", (text ? strlen(text) : 0) + 1));
}

bool audit_encode(const struct audit_entry *entry, struct buffer *out)
{
	char user[AUDIT_USER_BYTES], now[TIME_TEXT_BYTES];

	audit_user(getuid(), getpid(), user);
	time_print(time(NULL), now);
	return add_text(out, MARK) && add_text(out, now) && add_text(out, entry->verb) &&
	       buffer_append(out, entry->object) && add_text(out, "") &&
	       add_text(out, entry->user ? entry->user : user) && add_text(out, entry->result) &&
	       add_text(out, entry->detail);
}

void audit_leave(const char *data_dir, const struct audit_entry *entry)
{
	struct buffer left = BUFFER_INIT(LOG_LINE_BYTES_MAX);
	int fd = open_left(data_dir, O_WRONLY | O_APPEND | O_CREAT);
	struct bytes bytes;

	if (fd < 0)
		return;
	give_to_owner(data_dir, fd);
	if (audit_encode(entry, &left) && !flock(fd, LOCK_EX) &&
	    lseek(fd, 0, SEEK_END) + (off_t)left.size <= AUDIT_LEFT_BYTES_MAX) {
		bytes = buffer_bytes(&left);
		if (write(fd, bytes.data, bytes.size) < 0)
			log_debug("cannot write the pending audit file; this command will be "
				  "missing from the audit log");
	}
	buffer_fini(&left);
	close(fd);
}

/* --- what the server takes -------------------------------------------------------------------- */

/* The text at *at, which moves behind it; NULL: there is none, or the next entry begins. */
static const char *next_text(const char **at, const char *end)
{
	const char *text = *at, *nul = memchr(text, 0, (size_t)(end - text));

	if (!nul || !strcmp(text, MARK))
		return NULL;
	*at = nul + 1;
	return text;
}

bool audit_decode(struct bytes encoded, struct audit_entry *entry)
{
	const char *texts[LEFT_COUNT];
	const char *at = (const char *)encoded.data, *end;

	if (encoded.size < sizeof(MARK) || memcmp(at, MARK, sizeof(MARK)) != 0)
		return false;
	end = at + encoded.size;
	at += sizeof(MARK);
	for (int i = 0; i < LEFT_COUNT; i++)
		if (!(texts[i] = next_text(&at, end)))
			return false;
	entry->time = texts[LEFT_TIME];
	entry->verb = texts[LEFT_VERB];
	entry->object = bytes_of_string(texts[LEFT_OBJECT]);
	entry->user = texts[LEFT_USER];
	entry->result = texts[LEFT_RESULT][0] ? texts[LEFT_RESULT] : NULL;
	entry->detail = texts[LEFT_DETAIL];
	return true;
}

static void put_all_left(const char *at, const char *end)
{
	while (at < end) {
		const char *nul = memchr(at, 0, (size_t)(end - at));
		struct audit_entry entry = {.source = "local"};

		if (!nul)
			return;
		if (audit_decode(bytes_of(at, (size_t)(end - at)), &entry))
			audit_put(&entry);
		at = nul + 1;
	}
}

static void take_from(int fd, size_t size)
{
	char *left = malloc(size);
	ssize_t got = left ? pread(fd, left, size, 0) : -1;

	/* Emptied first: an entry that is told twice is worse than one that a crash takes. */
	if (got > 0 && !ftruncate(fd, 0))
		put_all_left(left, left + got);
	free(left);
}

void audit_take(const char *data_dir)
{
	int fd = open_left(data_dir, O_RDWR);
	struct stat is;

	if (fd < 0)
		return;
	/* Who holds the lock is a verb: the next time, then. */
	if (!fstat(fd, &is) && is.st_size > 0 && !flock(fd, LOCK_EX | LOCK_NB) && !fstat(fd, &is) &&
	    is.st_size <= AUDIT_LEFT_BYTES_MAX)
		take_from(fd, (size_t)is.st_size);
	close(fd);
}
