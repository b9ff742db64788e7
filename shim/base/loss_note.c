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

static void add_line(const char *data_dir, const char *line, size_t used_max)
{
	char path[PATH_MAX], text[NOTE_BYTES];
	size_t used;

	snprintf(path, sizeof(path), "%s/" LOSS_NOTE_NAME, data_dir);
	if (small_file_read(path, text, sizeof(text)) < 0)
		text[0] = 0;
	used = strlen(text);
	if (used >= used_max || strstr(text, line))
		return;
	snprintf(text + used, sizeof(text) - used, "%s\n", line);
	if (!small_file_replace(path, bytes_of_string(text), 0644))
		log_error("cannot record that data is missing", LOG_STRING("file", path),
			  LOG_STRING("error", strerror(errno)));
}

void loss_note_add(const char *data_dir, const char *line)
{
	add_line(data_dir, line, NOTE_BYTES - 1);
}

void loss_note_add_detail(const char *data_dir, const char *line)
{
	add_line(data_dir, line, DETAIL_BYTES);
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
