/* SPDX-License-Identifier: Apache-2.0 */
/* csv.h - splits a spreadsheet's export, or a plain list, into rows and cells.
 *
 * A text is a plain list if it has no separator and no quoted line outside its comments.  There,
 * each line is one cell, and # begins a comment anywhere.  Any other text follows RFC 4180, with
 * commas, semicolons or tabs and any line ending.  Its comments are lines that begin with "# ".
 * The caller decodes the file (encoding.h).  A row may still begin with a byte order mark, because
 * users concatenate files.
 *
 * Ownership: cells point into the text, so a doubled quote stays doubled.  Pure; any thread.
 * Errors: a static text with the cause and the remedy. */
#ifndef SHIM_BASE_CSV_H
#define SHIM_BASE_CSV_H

#include "shim/base/bytes.h"

#define CSV_COLUMNS_MAX 256 /* Any number of empty cells may follow them. */

struct csv_reader {
	struct bytes rest;
	size_t line;
	char separator[2]; /* "" in a plain list */
	const char *problem;
};

struct csv_row {
	struct bytes cells[CSV_COLUMNS_MAX]; /* without quotes and white space around them */
	size_t first;			     /* the first cell that is not empty */
	size_t count;			     /* up to the last cell that is not empty */
	size_t line;			     /* on which the row begins */
};

/* Returns false, and sets `problem`, if the file is not text. */
bool csv_init(struct csv_reader *reader, struct bytes text);
/* Skips empty rows.  Returns false at the end, or with a `problem` in the row at row->line. */
bool csv_next(struct csv_reader *reader, struct csv_row *row);

#endif
