/* SPDX-License-Identifier: Apache-2.0 */
/* config_variables.c - a file of variables as the configuration: /etc/default/etcd and the like.
 *
 * Read by the rules of systemd's EnvironmentFile=: a comment begins its line with # or ;, parts of
 * a value may be quoted, a backslash takes the next character as it is, the last of two lines
 * counts. */
#include "shim/config/config_internal.h"

#include "shim/base/buffer.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

struct cursor {
	const uint8_t *at;
	const uint8_t *end;
	size_t line;
};

struct reader {
	struct config *config;
	struct findings *findings;
	struct cursor cursor;
	struct buffer text; /* as an environment has it */
};

static int peek(const struct cursor *cursor)
{
	return cursor->at < cursor->end ? *cursor->at : '\n';
}

static int take(struct cursor *cursor)
{
	int c = peek(cursor);

	if (cursor->at < cursor->end) {
		cursor->line += c == '\n';
		cursor->at++;
	}
	return c;
}

static bool is_line_end(int c)
{
	return c == '\n' || c == '\r';
}

static void skip_blanks(struct cursor *cursor)
{
	while (peek(cursor) == ' ' || peek(cursor) == '\t')
		take(cursor);
}

static void skip_line(struct cursor *cursor)
{
	while (!is_line_end(peek(cursor)))
		take(cursor);
}

/* To the first letter of a name; false: there is none. */
static bool next_name(struct cursor *cursor)
{
	while (cursor->at < cursor->end) {
		if (*cursor->at == '#' || *cursor->at == ';')
			skip_line(cursor);
		else if (isspace(*cursor->at))
			take(cursor);
		else
			return true;
	}
	return false;
}

/* Letters, digits and underscores. */
static struct bytes take_word(struct cursor *cursor)
{
	const uint8_t *start = cursor->at;

	while (isalnum(peek(cursor)) || peek(cursor) == '_')
		take(cursor);
	return bytes_of(start, (size_t)(cursor->at - start));
}

/* The name in front of a =, with the shell's "export" or without; size 0: none is there. */
static struct bytes take_name(struct cursor *cursor)
{
	struct bytes name = take_word(cursor);

	skip_blanks(cursor);
	if (bytes_equal(name, BYTES_LITERAL("export"))) {
		name = take_word(cursor);
		skip_blanks(cursor);
	}
	if (peek(cursor) != '=')
		return (struct bytes){0};
	take(cursor);
	return name;
}

/* --- values ----------------------------------------------------------------------------------- */

static bool put(struct buffer *value, int c)
{
	uint8_t byte = (uint8_t)c;

	return buffer_append(value, bytes_of(&byte, 1));
}

/* Behind a quote, up to the next. */
static bool take_quoted(struct cursor *cursor, int quote, struct buffer *value)
{
	bool ok = true;

	while (ok && cursor->at < cursor->end && peek(cursor) != quote) {
		int c = take(cursor);

		if (c != '\\' || quote == '\'') {
			ok = put(value, c);
			continue;
		}
		c = take(cursor);
		if (!strchr("\"\\`$\n", c))
			ok = put(value, '\\');
		ok = ok && (c == '\n' || put(value, c));
	}
	take(cursor);
	return ok;
}

/* Blanks at the end of what is not quoted are none of it. */
static bool take_plain(struct cursor *cursor, struct buffer *value)
{
	size_t size = value->size;
	bool ok = true;

	while (ok && !is_line_end(peek(cursor))) {
		int c = take(cursor);
		bool is_escaped = c == '\\';

		if (is_escaped)
			c = take(cursor);
		if (!is_escaped || !is_line_end(c))
			ok = put(value, c);
		if (is_escaped || !isspace(c))
			size = value->size;
	}
	value->size = size;
	return ok;
}

static bool take_value(struct cursor *cursor, struct buffer *value)
{
	bool ok = true;

	for (;;) {
		skip_blanks(cursor);
		if (!ok || is_line_end(peek(cursor)))
			return ok;
		if (peek(cursor) == '"' || peek(cursor) == '\'')
			ok = take_quoted(cursor, take(cursor), value);
		else
			return take_plain(cursor, value);
	}
}

/* --- all of it -------------------------------------------------------------------------------- */

static void warn(struct reader *reader, size_t line, const char *text, const char *mend)
{
	config_warn(reader->config, WRITTEN_LINE(line), reader->findings, mend, "%s", text);
}

/* Appends "NAME=value" with a zero byte behind it. */
static bool read_line(struct reader *reader)
{
	size_t line = reader->cursor.line;
	struct bytes name = take_name(&reader->cursor);
	struct buffer *text = &reader->text;
	size_t before = text->size;

	if (!name.size) {
		warn(reader, line, "this is no line of the form  ETCD_NAME=value",
		     "correct it, or put a # in front");
		skip_line(&reader->cursor);
		return true;
	}
	if (!buffer_append(text, name) || !put(text, '=') || !take_value(&reader->cursor, text) ||
	    !put(text, 0))
		return false;
	if (memchr(buffer_bytes(text).data + before, '\n', text->size - before))
		warn(reader, line, "the value goes on over the line's end", "close the quote");
	return true;
}

/* The last of two lines counts, so it comes first. */
static void load(struct reader *reader, size_t count)
{
	char **environment = calloc(count + 1, sizeof(*environment));
	char *at = (char *)reader->text.data + BUFFER_HEADROOM;

	for (size_t i = count; environment && i > 0; i--) {
		environment[i - 1] = at;
		at += strlen(at) + 1;
	}
	config_load_environment(reader->config, environment, reader->findings);
	free(environment);
}

static struct cursor start_of(struct bytes text)
{
	struct cursor cursor = {text.data, text.data + text.size, 1};

	if (text.size > 3 && !memcmp(text.data, "\xef\xbb\xbf", 3))
		cursor.at += 3;
	return cursor;
}

bool config_is_variables(struct bytes text)
{
	struct cursor cursor = start_of(text);

	return next_name(&cursor) && take_name(&cursor).size;
}

bool config_read_variables(struct config *config, struct bytes text, struct findings *findings)
{
	struct reader reader = {config, findings, start_of(text), BUFFER_INIT(2 * text.size + 1)};
	size_t count = 0;
	bool ok = true;

	if (reader.cursor.at != text.data)
		warn(&reader, 1,
		     "a byte order mark is in front, with which systemd loses the first name",
		     "save the file as UTF-8 without");
	while (ok && next_name(&reader.cursor)) {
		size_t before = reader.text.size;

		ok = read_line(&reader);
		count += reader.text.size > before;
	}
	if (ok && count)
		load(&reader, count);
	if (!ok)
		config_complain(config, WRITTEN_LINE(reader.cursor.line), findings, NULL,
				"out of memory");
	buffer_fini(&reader.text);
	return ok;
}
