/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/system/unit_file.h"

#include "deploy/machine/system/host_settings.h"
#include "shim/app/config/config.h"
#include "sync/core/object/object_json.h"

#include <glob.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#define BLANKS " \t\r\n"
/* In the order of their precedence. */
#define UNIT_DIRECTORIES "/{etc,run,usr/local/lib,usr/lib,lib}/systemd/system"

struct unit_reader {
	json_t *unit;
	json_t *variables;
	json_t *environment_files;
	const char *path; /* the file that is being read */
};

/* Removes the quotes and escapes of the next word in place, and advances *rest past it. */
static const char *next_word(char **rest)
{
	char *word = *rest + strspn(*rest, BLANKS), *from = word, *to = word, quote = 0;

	if (!*word)
		return NULL;
	for (; *from && (quote || !strchr(BLANKS, *from)); from++) {
		if (*from == '\\' && from[1])
			*to++ = *++from;
		else if (*from == quote)
			quote = 0;
		else if (!quote && (*from == '"' || *from == '\''))
			quote = *from;
		else
			*to++ = *from;
	}
	*rest = *from ? from + 1 : from;
	*to = 0;
	return word;
}

static void append_words(json_t *words, const char *text)
{
	char *copy = strdup(text), *rest = copy;

	for (const char *word; copy && (word = next_word(&rest));)
		json_array_append_new(words, json_string_nocheck(word));
	free(copy);
}

static char *trim(char *text)
{
	size_t size = strlen(text);

	while (size && strchr(BLANKS, text[size - 1]))
		text[--size] = 0;
	return text + strspn(text, BLANKS);
}

/* A backslash continues a line, also across comment lines, which host_file_read() has blanked. */
static void join_lines(char *text)
{
	for (char *at = text; (at = strchr(at, '\\')); at++) {
		size_t size = 1 + strspn(at + 1, "\r");

		while (size && at[size] == '\n') {
			memset(at, ' ', size + 1);
			at += size;
			size = at[1] == ' ' ? strspn(at, " ") : 0;
		}
	}
}

static void set_variable(void *context, const char *assignment)
{
	const struct unit_reader *reader = context;
	const size_t size = strcspn(assignment, "=");

	if (assignment[size])
		json_object_setn_new(reader->variables, assignment, size,
				     json_pack("{ss ss}", "value", assignment + size + 1, "source",
					       reader->path));
}

/* An empty value resets a list. */
static void take_directive(struct unit_reader *reader, const char *name, char *value)
{
	if (!strcmp(name, "ExecStart")) {
		json_object_set_new(reader->unit, "command", json_string_nocheck(value));
		json_object_set_new(reader->unit, "source", json_string_nocheck(reader->path));
	} else if (!strcmp(name, "EnvironmentFile") && !value[0]) {
		json_array_clear(reader->environment_files);
	} else if (!strcmp(name, "EnvironmentFile")) {
		json_array_append_new(reader->environment_files,
				      json_string_nocheck(value + (value[0] == '-')));
	} else if (!strcmp(name, "Environment")) {
		if (!value[0])
			json_object_clear(reader->variables);
		for (const char *word; (word = next_word(&value));)
			set_variable(reader, word);
	}
}

static void read_directives(struct unit_reader *reader, const char *path)
{
	char text[HOST_FILE_BYTES], *rest = text, *line;

	if (!host_file_read(path, text))
		return;
	reader->path = path;
	join_lines(text);
	while ((line = strsep(&rest, "\n"))) {
		char *name = strsep(&line, "=");

		if (line)
			take_directive(reader, trim(name), trim(line));
	}
}

/* Reads files in the order of their names.  Of those with the same name, only the first counts. */
static void read_unit_files(struct unit_reader *reader, const char *root, const char *name,
			    const char *suffix)
{
	char pattern[PATH_MAX];
	glob_t files = {0};

	snprintf(pattern, sizeof(pattern), "%s" UNIT_DIRECTORIES "/%s%s", root, name, suffix);
	(void)glob(pattern, GLOB_BRACE, NULL, &files);
	for (const char *last = "", *next; last; last = next) {
		next = NULL;
		for (size_t i = 0; i < files.gl_pathc; i++) {
			const char *base = basename(files.gl_pathv[i]);

			if (strcmp(base, basename(last)) > 0 &&
			    (!next || strcmp(base, basename(next)) < 0))
				next = files.gl_pathv[i];
		}
		if (next)
			read_directives(reader, next);
	}
	globfree(&files);
}

static const char *variable_of(const json_t *variables, const char *name, size_t size)
{
	return object_json_text(json_object_getn(variables, name, size), "value");
}

/* $NAME becomes any number of words, and ${NAME} becomes a part of one word. */
static void append_expanded(json_t *command, const char *word, const json_t *variables)
{
	char text[HOST_VALUE_BYTES] = "";
	const char *start, *end;

	if (word[0] == '$' && word[1] != '{') {
		append_words(command, variable_of(variables, word + 1, strlen(word + 1)));
		return;
	}
	for (; (start = strstr(word, "${")) && (end = strchr(start, '}')); word = end + 1)
		snprintf(text + strlen(text), sizeof(text) - strlen(text), "%.*s%s",
			 (int)(start - word), word,
			 variable_of(variables, start + 2, (size_t)(end - start - 2)));
	json_array_append_new(command, json_sprintf("%s%s", text, word));
}

static json_t *split_command(const char *line, const json_t *variables)
{
	json_t *words = json_array(), *command = json_array();
	const char *program, *flag, *script;
	size_t first = 0;

	append_words(words, line);
	/* In `sh -c SCRIPT`, the script is the command. */
	if (!json_unpack(words, "[sss!]", &program, &flag, &script) &&
	    strstr(basename(program), "sh") && flag[0] == '-') {
		first = json_array_size(words);
		append_words(words, script);
	}
	for (size_t i = first; i < json_array_size(words); i++)
		append_expanded(command, json_string_value(json_array_get(words, i)), variables);
	json_decref(words);
	return command;
}

json_t *unit_file_load(const char *root, const char *name)
{
	struct unit_reader reader = {
		.unit = json_object(),
		.variables = json_object(),
		.environment_files =
			json_pack("[s+ s+ s++]", "/etc/default/", name, "/etc/sysconfig/", name,
				  "/etc/systemd/system/", name, ".service.env"),
	};
	char path[PATH_MAX], text[HOST_FILE_BYTES];

	read_unit_files(&reader, root, name, ".service");
	read_unit_files(&reader, root, name, ".service.d/*.conf");
	for (size_t i = 0; i < json_array_size(reader.environment_files); i++) {
		snprintf(path, sizeof(path), "%s%s", root,
			 json_string_value(json_array_get(reader.environment_files, i)));
		reader.path = path;
		if (host_file_read(path, text))
			config_each_variable(bytes_of_string(text), set_variable, &reader);
	}
	json_object_set_new(
		reader.unit, "command",
		split_command(object_json_text(reader.unit, "command"), reader.variables));
	json_object_set_new(reader.unit, "variables", reader.variables);
	json_decref(reader.environment_files);
	return reader.unit;
}
