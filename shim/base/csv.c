/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/csv.h"

#include "shim/base/encoding.h"
#include "shim/base/slice.h"

/* By precedence: a heading is more likely to contain a comma than a semicolon or a tab. */
#define SEPARATORS "\t;,"

static struct bytes take(struct bytes *text, size_t size)
{
	const struct bytes taken = bytes_of(text->data, size);

	*text = bytes_of(text->data + size, text->size - size);
	return taken;
}

static struct bytes take_plain_line(struct bytes *text)
{
	struct bytes line = encoding_skip_mark(slice_trim(slice_cut(text, '\n')));

	return slice_trim(slice_until(line, '#'));
}

static bool is_plain(struct bytes text)
{
	while (text.size) {
		struct bytes line = take_plain_line(&text);

		if (slice_find_any(line, SEPARATORS "\r") < line.size || slice_skip(&line, "\""))
			return false;
	}
	return true;
}

static bool skip_line_end(struct csv_reader *reader)
{
	const bool found = slice_skip(&reader->rest, "\r\n") || slice_skip(&reader->rest, "\n") ||
			   slice_skip(&reader->rest, "\r");

	reader->line += found;
	return found;
}

static struct bytes take_cell(struct csv_reader *reader)
{
	const char ends[] = {'\r', '\n', reader->separator[0], 0};
	struct bytes *rest = &reader->rest, cell;

	while (slice_skip(rest, " "))
		continue;
	if (!slice_skip(rest, "\""))
		return take(rest, slice_find_any(*rest, ends));
	cell = *rest;
	do
		take(rest, slice_find_any(*rest, "\"\r\n"));
	while (slice_skip(rest, "\"\"") || skip_line_end(reader));
	cell.size -= rest->size;
	if (!slice_skip(rest, "\"") || slice_trim(take(rest, slice_find_any(*rest, ends))).size)
		reader->problem = "a cell begins with a quote, but does not end with one. Correct "
				  "the quotes, or export the file again";
	return cell;
}

/* Returns the number of cells, including the empty ones. */
static size_t take_row(struct csv_reader *reader, struct csv_row *row)
{
	struct bytes *rest = &reader->rest;
	size_t column = 0;

	*rest = encoding_skip_mark(*rest);
	/* Export-Csv of Windows PowerShell begins with a line #TYPE. */
	if (slice_skip(rest, "# ") || slice_skip(rest, "#TYPE "))
		take(rest, slice_find_any(*rest, "\r\n"));
	do {
		const struct bytes cell = slice_trim(take_cell(reader));

		if (cell.size && column >= CSV_COLUMNS_MAX) {
			reader->problem = "there are too many columns. Export only those you need";
		} else if (cell.size) {
			row->cells[column] = cell;
			row->first = row->count ? row->first : column;
			row->count = column + 1;
		}
		column++;
	} while (!reader->problem && slice_skip(rest, reader->separator));
	skip_line_end(reader);
	return column;
}

/* Takes Excel's line "sep=;", or else the separator that splits the first row. */
static void choose_separator(struct csv_reader *reader)
{
	struct bytes text = reader->rest;

	if ((slice_skip(&text, "sep=") || slice_skip(&text, "\"sep=")) && text.size) {
		reader->separator[0] = (char)text.data[0];
		take(&reader->rest, slice_find_any(reader->rest, "\r\n"));
		return;
	}
	for (const char *separator = SEPARATORS; *separator; separator++) {
		struct csv_reader trial = {.rest = text, .separator = {*separator}};
		struct csv_row row = {0};

		reader->separator[0] = *separator;
		while (trial.rest.size && !trial.problem && !row.count)
			if (take_row(&trial, &row) > 1 && row.count)
				return;
	}
}

bool csv_init(struct csv_reader *reader, struct bytes text)
{
	*reader = (struct csv_reader){.rest = text, .line = 1};
	if (slice_skip(&text, "PK\3\4") || slice_skip(&text, "\xd0\xcf\x11\xe0"))
		reader->problem = "the file is a workbook (.xlsx, .xls or .ods) or a ZIP archive. "
				  "Save the sheet as CSV in UTF-8";
	else if (slice_until(text, 0).size < text.size)
		reader->problem = "the file contains NUL bytes. Save it as CSV or plain text in "
				  "UTF-8";
	if (!reader->problem && (!is_plain(text) || slice_skip(&text, "sep=")))
		choose_separator(reader);
	return !reader->problem;
}

bool csv_next(struct csv_reader *reader, struct csv_row *row)
{
	*row = (struct csv_row){0};
	while (reader->rest.size && !reader->problem && !row->count) {
		row->line = reader->line;
		if (reader->separator[0]) {
			take_row(reader, row);
			continue;
		}
		row->cells[0] = take_plain_line(&reader->rest);
		row->count = row->cells[0].size > 0;
		reader->line++;
	}
	return row->count && !reader->problem;
}
