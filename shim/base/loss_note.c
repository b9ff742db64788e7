/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/loss_note.h"

#include "shim/base/limits.h"
#include "shim/base/log.h"
#include "shim/base/small_file.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define NOTE_BYTES (4 * KIB)
#define DETAIL_BYTES (3 * KIB)

static void write_note(const char *path, const char *text)
{
	if (!small_file_replace(path, bytes_of_string(text), 0644))
		log_error("cannot record that data is missing", LOG_STRING("file", path),
			  LOG_STRING("error", strerror(errno)));
}

/* Returns the first place where a line ends with `ending`, or NULL. */
static const char *find_ending(const char *text, const char *ending)
{
	const size_t size = strlen(ending);
	const char *found = strstr(text, ending);

	while (found && found[size] && found[size] != '\n')
		found = strstr(found + 1, ending);
	return found;
}

static void add_line(const char *data_dir, const char *line, size_t used_max)
{
	char path[PATH_MAX], text[NOTE_BYTES];
	size_t used;

	snprintf(path, sizeof(path), "%s/" LOSS_NOTE_NAME, data_dir);
	if (small_file_read(path, text, sizeof(text)) < 0)
		text[0] = 0;
	used = strlen(text);
	if (used >= used_max || find_ending(text, line))
		return;
	snprintf(text + used, sizeof(text) - used, "%s\n", line);
	write_note(path, text);
}

void loss_note_add(const char *data_dir, const char *line)
{
	add_line(data_dir, line, NOTE_BYTES - 1);
}

void loss_note_add_detail(const char *data_dir, const char *line)
{
	add_line(data_dir, line, DETAIL_BYTES);
}

void loss_note_rename(const char *data_dir, const char *old_name, const char *new_name)
{
	char path[PATH_MAX], text[NOTE_BYTES], renamed[NOTE_BYTES] = "";
	const char *rest = text, *found;
	size_t used = 0;

	snprintf(path, sizeof(path), "%s/" LOSS_NOTE_NAME, data_dir);
	if (small_file_read(path, text, sizeof(text)) < 0 || !find_ending(text, old_name))
		return;
	while ((found = find_ending(rest, old_name))) {
		snprintf(renamed + used, sizeof(renamed) - used, "%.*s%s", (int)(found - rest),
			 rest, new_name);
		used = strlen(renamed);
		rest = found + strlen(old_name);
	}
	snprintf(renamed + used, sizeof(renamed) - used, "%s", rest);
	write_note(path, renamed);
}

static bool keep_identity_lines(const char *path)
{
	char text[NOTE_BYTES];
	size_t kept = 0, size;

	if (small_file_read(path, text, sizeof(text)) < 0)
		return errno == ENOENT;
	for (const char *line = text; *line; line += size) {
		size = strcspn(line, "\n");
		size += line[size] == '\n';
		if (strncmp(line, LOSS_NOTE_IDENTITY, strlen(LOSS_NOTE_IDENTITY)) != 0)
			continue;
		memmove(text + kept, line, size);
		kept += size;
	}
	return kept ? small_file_replace(path, bytes_of(text, kept), 0644) : !unlink(path);
}

void loss_note_forget_database(const char *data_dir)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/" LOSS_NOTE_NAME, data_dir);
	if (!keep_identity_lines(path))
		log_error("cannot record that the database is complete again",
			  LOG_STRING("file", path), LOG_STRING("error", strerror(errno)));
}
