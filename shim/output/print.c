/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/output/print.h"

#include "shim/base/limits.h"
#include "shim/base/plain.h"
#include "shim/base/utf8.h"
#include "shim/output/out.h"

#include <ctype.h>
#include <stdlib.h>

#define TABLE_COLUMNS_MAX 24 /* different members of a table's rows; more are left to JSON */
#define INDENT 2
#define GAP 2		    /* between the columns of a table */
#define TABLE_WIDTH_MAX 160 /* what is wider is told row by row */
#define LINE_WIDTH_MAX 100  /* plain values in one line; longer, each has its own */

struct printing {
	struct buffer *buffer;
	bool dash;    /* the next line begins an element */
	bool is_data; /* inside a stored value, whose member names have no special meaning */
	bool ok;
};

static void put(struct printing *printing, struct bytes text)
{
	printing->ok = printing->ok && buffer_append(printing->buffer, text);
}

static void put_pad(struct printing *printing, size_t count)
{
	printing->ok = printing->ok &&
		       (!count || buffer_append_format(printing->buffer, "%*s", (int)count, ""));
}

static void put_indent(struct printing *printing, size_t indent)
{
	if (!printing->dash) {
		put_pad(printing, indent);
		return;
	}
	put_pad(printing, indent - INDENT);
	put(printing, BYTES_LITERAL("- "));
	printing->dash = false;
}

/* --- plain values ----------------------------------------------------------------------------- */

static bool is_plain(const json_t *value)
{
	return !json_is_object(value) && !json_is_array(value);
}

static bool put_plain(struct buffer *buffer, const json_t *value)
{
	switch (json_typeof(value)) {
	case JSON_STRING:
		return plain_append(buffer, PLAIN_TEXT,
				    bytes_of(json_string_value(value), json_string_length(value)));
	case JSON_INTEGER:
		return buffer_append_format(buffer, "%lld", (long long)json_integer_value(value));
	case JSON_REAL:
		return buffer_append_format(buffer, "%.15g", json_real_value(value));
	case JSON_TRUE:
		return buffer_append(buffer, BYTES_LITERAL("yes"));
	case JSON_FALSE:
		return buffer_append(buffer, BYTES_LITERAL("no"));
	case JSON_NULL:
	case JSON_OBJECT:
	case JSON_ARRAY:
		break;
	}
	return true;
}

static bool is_plain_list(const json_t *value)
{
	const json_t *element;
	size_t i;

	if (!json_is_array(value))
		return false;
	json_array_foreach(value, i, element)
	{
		if (!is_plain(element))
			return false;
	}
	return true;
}

/* One line: a plain value, or several with commas. */
static bool put_cell(struct buffer *buffer, const json_t *value)
{
	const json_t *element;
	bool ok = true;
	size_t i;

	if (is_plain(value))
		return put_plain(buffer, value);
	json_array_foreach(value, i, element)
	{
		ok = ok && (!i || buffer_append(buffer, BYTES_LITERAL(", "))) &&
		     put_plain(buffer, element);
	}
	return ok;
}

/* Whether the values of a plain list are told in one line. */
static bool fits_line(const json_t *list)
{
	const json_t *element;
	size_t width = 0, i;

	json_array_foreach(list, i, element)
	{
		width += json_is_string(element) ? json_string_length(element) + 2 : 8;
	}
	return width <= LINE_WIDTH_MAX;
}

/* --- tables ----------------------------------------------------------------------------------- */

static bool is_table(const json_t *list)
{
	const char *name;
	json_t *row, *value;
	size_t i;

	json_array_foreach(list, i, row)
	{
		if (!json_is_object(row) ||
		    (json_object_size(row) == 1 && json_object_get(row, "text")))
			return false;
		json_object_foreach(row, name, value)
		{
			if (plain_acts(bytes_of_string(name)) ||
			    (!is_plain(value) && !is_plain_list(value)))
				return false;
		}
	}
	return true;
}

struct table {
	const char *names[TABLE_COLUMNS_MAX];
	size_t widths[TABLE_COLUMNS_MAX];
	size_t count;
};

static size_t column_of(struct table *table, const char *name)
{
	size_t i = 0;

	while (i < table->count && strcmp(table->names[i], name) != 0)
		i++;
	if (i == table->count && i < TABLE_COLUMNS_MAX) {
		table->names[i] = name;
		table->widths[i] = strlen(name);
		table->count++;
	}
	return i;
}

static bool cell_text(const json_t *value, struct buffer *cell)
{
	cell->size = 0;
	return !value || put_cell(cell, value);
}

static bool measure(const json_t *list, struct table *table, struct buffer *cell)
{
	const char *name;
	json_t *row, *value;
	size_t i;

	json_array_foreach(list, i, row)
	{
		json_object_foreach(row, name, value)
		{
			size_t at = column_of(table, name), width;

			if (!cell_text(value, cell))
				return false;
			width = utf8_count(buffer_bytes(cell));
			if (at < table->count && width > table->widths[at])
				table->widths[at] = width;
		}
	}
	return true;
}

static void put_row(struct printing *printing, const struct table *table, const json_t *row,
		    struct buffer *cell)
{
	size_t owed = 0;

	for (size_t i = 0; i < table->count; i++) {
		const json_t *value = json_object_get(row, table->names[i]);
		size_t width;

		printing->ok = printing->ok && cell_text(value, cell);
		width = utf8_count(buffer_bytes(cell));
		if (width) {
			put_pad(printing, owed);
			put(printing, buffer_bytes(cell));
			owed = 0;
		}
		owed += table->widths[i] - width + GAP;
	}
	put(printing, BYTES_LITERAL("\n"));
}

static void put_head(struct printing *printing, const struct table *table)
{
	size_t owed = 0;

	for (size_t i = 0; i < table->count; i++) {
		size_t size = strlen(table->names[i]);

		put_pad(printing, owed);
		for (size_t j = 0; j < size; j++) {
			uint8_t upper = (uint8_t)toupper((unsigned char)table->names[i][j]);

			put(printing, bytes_of(&upper, 1));
		}
		owed = table->widths[i] - size + GAP;
	}
	put(printing, BYTES_LITERAL("\n"));
}

static size_t width_of_table(const struct table *table)
{
	size_t width = 0;

	for (size_t i = 0; i < table->count; i++)
		width += table->widths[i] + GAP;
	return width;
}

/* false: it is none, or too wide. */
static bool put_table(struct printing *printing, const json_t *list, size_t indent)
{
	struct buffer cell = BUFFER_INIT(4 * OUT_BYTES_MAX);
	struct table table = {.count = 0};
	json_t *row;
	size_t i;

	if (!is_table(list))
		return false;
	printing->ok = printing->ok && measure(list, &table, &cell);
	if (width_of_table(&table) > TABLE_WIDTH_MAX) {
		buffer_fini(&cell);
		return false;
	}
	put_indent(printing, indent);
	put_head(printing, &table);
	json_array_foreach(list, i, row)
	{
		put_indent(printing, indent);
		put_row(printing, &table, row, &cell);
	}
	buffer_fini(&cell);
	return true;
}

/* --- objects ---------------------------------------------------------------------------------- */

static void put_object(struct printing *printing, json_t *object, size_t indent);

static void put_nested(struct printing *printing, json_t *value, size_t indent);

/* Each element behind a dash. */
static void put_blocks(struct printing *printing, const json_t *list, size_t indent)
{
	json_t *element;
	size_t i;

	json_array_foreach(list, i, element)
	{
		printing->dash = true;
		if (!is_plain(element) && json_object_size(element) + json_array_size(element)) {
			put_nested(printing, element, indent + INDENT);
			continue;
		}
		put_indent(printing, indent + INDENT);
		printing->ok = printing->ok && put_cell(printing->buffer, element);
		put(printing, BYTES_LITERAL("\n"));
	}
}

/* Sentences: their lines are their own. */
static void put_text(struct printing *printing, const json_t *value, size_t indent)
{
	const char *at = json_string_value(value);
	const char *end = at + json_string_length(value);

	while (at < end) {
		size_t size = strcspn(at, "\n");

		put_indent(printing, indent);
		printing->ok = printing->ok &&
			       plain_append(printing->buffer, PLAIN_TEXT, bytes_of(at, size));
		put(printing, BYTES_LITERAL("\n"));
		at += size + 1;
	}
}

/* Each element is exactly one line. */
static void put_lines(struct printing *printing, const json_t *lines, size_t indent)
{
	for (size_t i = 0; i < json_array_size(lines); i++) {
		put_indent(printing, indent);
		printing->ok =
			printing->ok && put_plain(printing->buffer, json_array_get(lines, i));
		put(printing, BYTES_LITERAL("\n"));
	}
}

static bool is_prose(const struct printing *printing, const char *name, const json_t *value)
{
	return !printing->is_data && !strcmp(name, "text") &&
	       (json_is_string(value) || json_is_array(value));
}

bool print_is_data(const char *member)
{
	return !strcmp(member, "value") || !strcmp(member, "object") ||
	       !strcmp(member, "differences");
}

static void put_nested(struct printing *printing, json_t *value, size_t indent)
{
	if (json_is_object(value))
		put_object(printing, value, indent);
	else if (!put_table(printing, value, indent))
		put_blocks(printing, value, indent);
}

/* Behind its name in the same line. */
static bool is_short(const json_t *value)
{
	return is_plain(value) || (is_plain_list(value) && fits_line(value));
}

static void put_member(struct printing *printing, const char *name, json_t *value, size_t at[2])
{
	size_t indent = at[0], width = at[1];
	bool was_data = printing->is_data;

	put_indent(printing, indent);
	printing->ok =
		printing->ok && plain_append(printing->buffer, PLAIN_TEXT, bytes_of_string(name));
	if (is_short(value)) {
		put(printing, BYTES_LITERAL(":"));
		put_pad(printing, width - strlen(name) + 1);
		if (json_is_array(value) && !json_array_size(value))
			put(printing, BYTES_LITERAL("none"));
		else
			printing->ok = printing->ok && put_cell(printing->buffer, value);
		put(printing, BYTES_LITERAL("\n"));
		return;
	}
	if (!json_object_size(value) && !json_array_size(value)) {
		put(printing, BYTES_LITERAL(": {}\n"));
		return;
	}
	put(printing, BYTES_LITERAL(":\n"));
	printing->is_data = was_data || print_is_data(name);
	put_nested(printing, value, indent + INDENT);
	printing->is_data = was_data;
}

static size_t names_width(const struct printing *printing, json_t *object)
{
	const char *name;
	json_t *value;
	size_t width = 0;

	json_object_foreach(object, name, value)
	{
		size_t size = strlen(name);

		if (is_short(value) && size > width && !is_prose(printing, name, value))
			width = size;
	}
	return width;
}

/* Only the answer itself has no indent: a list that it begins with has no name in front. */
static void put_object(struct printing *printing, json_t *object, size_t indent)
{
	size_t at[2] = {indent, names_width(printing, object)};
	bool first = !indent;
	const char *name;
	json_t *value;

	json_object_foreach(object, name, value)
	{
		bool bare = first && json_is_array(value);

		if (is_prose(printing, name, value))
			(json_is_array(value) ? put_lines : put_text)(printing, value, indent);
		else if (bare && !json_array_size(value))
			printing->ok = printing->ok &&
				       buffer_append_format(printing->buffer, "no %s\n", name);
		else if (bare && !is_short(value))
			put_nested(printing, value, 0);
		else
			put_member(printing, name, value, at);
		first = false;
	}
}

/* --- the answer ------------------------------------------------------------------------------- */

/* "kedge: ERROR; REMEDY", like every other error of the program, then the other members. */
static void put_error(struct printing *printing, json_t *answer)
{
	const char *remedy = json_string_value(json_object_get(answer, "mend"));
	json_t *rest = json_copy(answer);

	put(printing, BYTES_LITERAL("kedge: "));
	printing->ok = printing->ok && rest &&
		       put_plain(printing->buffer, json_object_get(answer, "error"));
	if (remedy) {
		put(printing,
		    isupper((unsigned char)remedy[0]) ? BYTES_LITERAL(". ") : BYTES_LITERAL("; "));
		printing->ok = printing->ok &&
			       plain_append(printing->buffer, PLAIN_TEXT, bytes_of_string(remedy));
	}
	put(printing, BYTES_LITERAL("\n"));
	json_object_del(rest, "error");
	json_object_del(rest, "mend");
	put_object(printing, rest, INDENT);
	json_decref(rest);
}

bool print_text(json_t *answer, struct buffer *buffer)
{
	struct printing printing = {.buffer = buffer, .ok = true};
	const char *first = json_object_iter_key(json_object_iter(answer));

	if (first && !strcmp(first, "error"))
		put_error(&printing, answer);
	else
		put_object(&printing, answer, 0);
	return printing.ok;
}
