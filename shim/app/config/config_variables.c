/* SPDX-License-Identifier: Apache-2.0 */
/* config_variables.c - a file of variables as the configuration: /etc/default/etcd and the like.
 *
 * Read by the rules of systemd's EnvironmentFile=: a comment begins its line with # or ;, parts of
 * a value may be quoted, a backslash takes the next character as it is, the last of two lines
 * counts.  Debian's init script reads the same file with a shell, so this reader warns wherever a
 * shell would get another value.  config_assignments.c gives the assignments their meaning. */
#include "shim/app/config/config_internal.h"

#include "shim/base/buffer.h"
#include "shim/base/encoding.h"
#include "shim/base/yaml_text.h"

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
	struct assignment *assignments; /* owns their texts */
	size_t count;
	bool has_export;
};

/* An assignment that is being read, and what in it deserves a warning. */
struct value {
	struct buffer text;
	bool has_open_quote;
	bool has_reference;  /* $NAME, ${NAME}, $(command) or `command` */
	bool has_comment;    /* a # behind the value */
	bool has_assignment; /* a second NAME=value on the line */
};

/* Every line ending (LF, CR LF, CR) and the end of the text read as LF. */
static int peek(const struct cursor *cursor)
{
	return cursor->at < cursor->end && *cursor->at != '\r' ? *cursor->at : '\n';
}

static int take(struct cursor *cursor)
{
	int c = peek(cursor);

	if (cursor->at < cursor->end) {
		cursor->line += c == '\n';
		if (cursor->end - cursor->at > 1 && !memcmp(cursor->at, "\r\n", 2))
			cursor->at++;
		cursor->at++;
	}
	return c;
}

static bool is_line_end(int c)
{
	return c == '\n';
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
static struct bytes take_name(struct cursor *cursor, bool *ret_is_exported)
{
	struct bytes name = take_word(cursor);

	skip_blanks(cursor);
	*ret_is_exported = bytes_equal(name, BYTES_LITERAL("export"));
	if (*ret_is_exported) {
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

/* Whether a shell would expand something that begins with c, which was just taken. */
static bool begins_reference(int c, const struct cursor *cursor)
{
	int next = peek(cursor);

	return c == '`' ||
	       (c == '$' && (isalpha(next) || next == '_' || next == '{' || next == '('));
}

/* Behind a quote, up to the next. */
static bool take_quoted(struct cursor *cursor, int quote, struct value *value)
{
	bool ok = true;

	while (ok && cursor->at < cursor->end && peek(cursor) != quote) {
		int c = take(cursor);

		value->has_reference |= quote == '"' && begins_reference(c, cursor);
		if (c != '\\' || quote == '\'') {
			ok = put(&value->text, c);
			continue;
		}
		c = take(cursor);
		if (!strchr("\"\\`$\n", c))
			ok = put(&value->text, '\\');
		ok = ok && (c == '\n' || put(&value->text, c));
	}
	value->has_open_quote |= take(cursor) != quote;
	return ok;
}

/* At the start of an unquoted word that is not the first one of its value. */
static void look_at_word(struct cursor cursor, struct value *value)
{
	value->has_comment |= peek(&cursor) == '#';
	value->has_assignment |=
		isupper(peek(&cursor)) && take_word(&cursor).size && peek(&cursor) == '=';
}

/* Blanks at the end of what is not quoted are none of it. */
static bool take_plain(struct cursor *cursor, struct value *value)
{
	size_t size = value->text.size;
	bool ok = true;

	while (ok && !is_line_end(peek(cursor))) {
		int c = take(cursor);
		bool is_escaped = c == '\\';

		value->has_reference |= begins_reference(c, cursor);
		if (isspace(c))
			look_at_word(*cursor, value);
		if (is_escaped)
			c = take(cursor);
		if (!is_escaped || !is_line_end(c))
			ok = put(&value->text, c);
		if (is_escaped || !isspace(c))
			size = value->text.size;
	}
	value->text.size = size;
	return ok;
}

static bool take_value(struct cursor *cursor, struct value *value)
{
	const uint8_t *start = cursor->at;
	bool ok = true;

	for (;;) {
		skip_blanks(cursor);
		if (!ok || is_line_end(peek(cursor)))
			return ok;
		if (cursor->at != start)
			look_at_word(*cursor, value);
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

static void warn_of_value(struct reader *reader, size_t line, struct bytes name,
			  const struct value *value)
{
	struct bytes text = buffer_bytes(&value->text);
	bool may_span_lines = bytes_equal(name, BYTES_LITERAL(FLAGS_VARIABLE));

	if (value->has_open_quote)
		warn(reader, line,
		     "a quote is not closed, so the rest of the file is part of the value",
		     "close the quote");
	else if (!may_span_lines && memchr(text.data, '\n', text.size))
		warn(reader, line, "the value continues past the end of the line",
		     "close the quote");
	if (value->has_reference)
		warn(reader, line,
		     "the value refers to a variable or a command, which neither systemd nor kedge"
		     " expands",
		     "write the value itself");
	if (value->has_comment)
		warn(reader, line, "the comment is read as part of the value, as systemd reads it",
		     "move the comment to a line of its own");
	else if (value->has_assignment)
		warn(reader, line,
		     "a second assignment is read as part of the first value, as systemd reads it",
		     "write one assignment per line");
}

static bool keep(struct reader *reader, size_t line, struct bytes text)
{
	struct assignment *list =
		reallocarray(reader->assignments, reader->count + 1, sizeof(*list));

	if (!list)
		return false;
	reader->assignments = list;
	list[reader->count] =
		(struct assignment){strndup((const char *)text.data, text.size), line};
	return list[reader->count++].text;
}

static bool read_line(struct reader *reader)
{
	struct value value = {.text = BUFFER_INIT(2 * YAML_TEXT_BYTES_MAX)};
	size_t line = reader->cursor.line;
	bool is_exported, ok;
	struct bytes name = take_name(&reader->cursor, &is_exported);

	if (!name.size) {
		warn(reader, line, "this line does not have the form ETCD_NAME=value",
		     "correct the line, or comment it out with #");
		skip_line(&reader->cursor);
		return true;
	}
	if (is_exported && !reader->has_export)
		warn(reader, line,
		     "kedge uses the lines that begin with \"export\", but systemd ignores them",
		     "check that these settings are wanted, and remove \"export\"");
	reader->has_export |= is_exported;
	ok = buffer_append(&value.text, name) && put(&value.text, '=') &&
	     take_value(&reader->cursor, &value) && keep(reader, line, buffer_bytes(&value.text));
	warn_of_value(reader, line, name, &value);
	buffer_fini(&value.text);
	return ok;
}

static struct cursor start_of(struct bytes text)
{
	text = encoding_skip_mark(text);
	return (struct cursor){text.data, text.data + text.size, 1};
}

bool config_is_variables(struct bytes text)
{
	struct buffer utf8 = BUFFER_INIT(2 * text.size);
	bool is_exported, is_variables = buffer_append(&utf8, text) && encoding_decode(&utf8);
	struct cursor cursor = start_of(buffer_bytes(&utf8));

	is_variables = is_variables && next_name(&cursor) && take_name(&cursor, &is_exported).size;
	buffer_fini(&utf8);
	return is_variables;
}

void config_each_variable(struct bytes text, void (*fn)(void *context, const char *assignment),
			  void *context)
{
	struct cursor cursor = start_of(text);

	while (next_name(&cursor)) {
		struct value value = {.text = BUFFER_INIT(YAML_TEXT_BYTES_MAX)};
		bool is_exported;
		struct bytes name = take_name(&cursor, &is_exported);

		if (name.size && !is_exported && buffer_append(&value.text, name) &&
		    put(&value.text, '=') && take_value(&cursor, &value) && put(&value.text, 0))
			fn(context, (const char *)buffer_bytes(&value.text).data);
		skip_line(&cursor);
		buffer_fini(&value.text);
	}
}

static bool is_readable(const struct config *config, struct bytes text, struct findings *findings)
{
	if (text.size > YAML_TEXT_BYTES_MAX)
		config_complain(config, WRITTEN_LINE(1), findings, "remove what is not a setting",
				"the file is larger than %d bytes", YAML_TEXT_BYTES_MAX);
	else if (memchr(text.data, 0, text.size))
		config_complain(config, WRITTEN_LINE(1), findings, "save the file as UTF-8",
				"this environment file is UTF-16 or contains zero bytes");
	else
		return true;
	return false;
}

bool config_read_variables(struct config *config, struct bytes text, struct findings *findings)
{
	struct reader reader = {.config = config, .findings = findings, .cursor = start_of(text)};
	bool ok = true;

	if (!is_readable(config, text, findings))
		return false;
	if (reader.cursor.at != text.data)
		warn(&reader, 1,
		     "the file starts with a byte order mark, so systemd ignores the first "
		     "variable",
		     "save the file as UTF-8 without a byte order mark");
	while (ok && next_name(&reader.cursor))
		ok = read_line(&reader);
	ok = ok && config_take_assignments(config, reader.assignments, reader.count, findings);
	if (!ok)
		config_complain(config, WRITTEN_LINE(reader.cursor.line), findings, NULL,
				"out of memory");
	for (size_t i = 0; i < reader.count; i++)
		free(reader.assignments[i].text);
	free(reader.assignments);
	return ok;
}
