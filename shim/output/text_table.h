/* SPDX-License-Identifier: Apache-2.0 */
/* text_table.h - prints a table of any length with aligned columns, in bounded memory.
 *
 * Rows are collected and printed in blocks.  A column can become wider from one block to the next.
 * Cells are escaped for a terminal.  Ownership: text_table_init() .. text_table_fini(). */
#ifndef SHIM_OUTPUT_TEXT_TABLE_H
#define SHIM_OUTPUT_TEXT_TABLE_H

#include "shim/base/buffer.h"

#include <stdio.h>

#define TEXT_TABLE_COLUMNS_MAX 80
#define TEXT_TABLE_BLOCK_BYTES (1024 * 1024) /* about 10,000 rows */
#define TEXT_TABLE_WIDTH_MAX 256	     /* a longer cell does not widen its column */

struct text_table {
	FILE *to;
	struct buffer
		block; /* A tab ends each cell, and a newline replaces the last tab of a row. */
	size_t row_start;
	size_t widths[TEXT_TABLE_COLUMNS_MAX];
};

void text_table_init(struct text_table *table, FILE *to);
/* Returns false if there is no memory. */
bool text_table_add(struct text_table *table, struct bytes cell);
/* Keeps the cells that were added since the last row, or discards them. */
void text_table_end_row(struct text_table *table, bool keep);
/* Adds and ends a row.  NULL follows its last cell.  Returns false if there is no memory. */
bool text_table_add_row(struct text_table *table, const char *const *cells);
/* Prints the remaining rows. */
void text_table_fini(struct text_table *table);

#endif
