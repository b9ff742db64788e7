/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/system/host_settings.h"

#include "shim/base/encoding.h"
#include "shim/base/small_file.h"

#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#define QUOTES "\"'"

bool host_file_read(const char *path, char text[HOST_FILE_BYTES])
{
	struct stat file;

	/* Opening a pipe would block. */
	if (stat(path, &file) || !S_ISREG(file.st_mode) ||
	    small_file_read(path, text, (size_t)HOST_FILE_BYTES) < 0)
		return false;
	memset(text, ' ', strlen(text) - encoding_skip_mark(bytes_of_string(text)).size);
	for (char *line = text; *line; line += strspn(line, "\n")) {
		size_t size = strcspn(line, "\n");

		if (line[strspn(line, " \t")] == '#')
			memset(line, ' ', size);
		line += size;
	}
	return true;
}

/* `agent-token` does not set `token`, but `--token` does. */
static bool begins_name(const char *text, const char *name)
{
	if (name - text >= 2 && !strncmp(name - 2, "--", 2))
		name -= 2;
	return name == text || strchr(" \t\n{,[" QUOTES, name[-1]);
}

/* Skips what separates a name from its value.  A backslash continues the line of a unit. */
static const char *skip_separator(const char *at)
{
	at += strspn(at, QUOTES);
	if (!*at || !strchr(":= \t", *at))
		return NULL;
	at += 1 + strspn(at + 1, " \t");
	if (!strncmp(at, "\\\n", 2))
		at += 2 + strspn(at + 2, " \t");
	return at;
}

const char *host_setting_next(const char *text, const char *name, char ret_value[HOST_VALUE_BYTES])
{
	for (const char *at = text; (at = strstr(at, name)); at++) {
		const char *value = skip_separator(at + strlen(name));
		size_t size;

		if (!value || !begins_name(text, at))
			continue;
		if (*value == '"' || *value == '\'') {
			size = strcspn(value + 1, *value == '"' ? "\"\n" : "'\n");
			value++;
		} else {
			size = strcspn(value, " \t\r\n,}]" QUOTES);
		}
		if (!size)
			continue;
		snprintf(ret_value, HOST_VALUE_BYTES, "%.*s", (int)size, value);
		return value + size;
	}
	return NULL;
}

bool host_setting_find(const char *pattern, const char *name, char ret_value[HOST_VALUE_BYTES])
{
	char text[HOST_FILE_BYTES];
	glob_t files = {0};
	bool found = false;

	(void)glob(pattern, GLOB_BRACE, NULL, &files);
	for (size_t i = 0; i < files.gl_pathc; i++) {
		const char *rest = host_file_read(files.gl_pathv[i], text) ? text : "";

		while ((rest = host_setting_next(rest, name, ret_value)))
			found = true;
	}
	globfree(&files);
	return found;
}
