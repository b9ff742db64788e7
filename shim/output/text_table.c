/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/output/text_table.h"

#include "shim/base/plain.h"
#include "shim/base/slice.h"
#include "shim/base/utf8.h"

#define GAP 3
#define ROW_BYTES_MAX (64 * 1024 * 1024)

void text_table_init(struct text_table *table, FILE *to)
{
	*table = (struct text_table){
		.to = to,
		.block = BUFFER_INIT(TEXT_TABLE_BLOCK_BYTES + ROW_BYTES_MAX),
	};
}

bool text_table_add(struct text_table *table, struct bytes cell)
{
	return plain_append(&table->block, PLAIN_TEXT, cell) &&
	       buffer_append(&table->block, BYTES_LITERAL("\t"));
}

static void measure_row(struct text_table *table, struct bytes row)
{
	for (size_t i = 0; row.size && i < TEXT_TABLE_COLUMNS_MAX; i++) {
		size_t width = utf8_count(slice_cut(&row, '\t'));

		if (width > table->widths[i] && width <= TEXT_TABLE_WIDTH_MAX)
			table->widths[i] = width;
	}
}

static void print_row(const struct text_table *table, struct bytes row)
{
	for (size_t i = 0; row.size && i < TEXT_TABLE_COLUMNS_MAX; i++) {
		struct bytes cell = slice_cut(&row, '\t');
		size_t width = utf8_count(cell);
		size_t padding = width < table->widths[i] ? table->widths[i] - width : 0;

		fwrite(cell.data, 1, cell.size, table->to);
		if (row.size)
			fprintf(table->to, "%*s", (int)padding + GAP, "");
	}
	fputc('\n', table->to);
}

static void print_block(struct text_table *table)
{
	for (struct bytes rows = buffer_bytes(&table->block); rows.size;)
		measure_row(table, slice_cut(&rows, '\n'));
	for (struct bytes rows = buffer_bytes(&table->block); rows.size;)
		print_row(table, slice_cut(&rows, '\n'));
	table->block.size = 0;
}

void text_table_end_row(struct text_table *table, bool keep)
{
	if (keep && table->block.size > table->row_start)
		buffer_end(&table->block)[-1] = '\n';
	else
		table->block.size = table->row_start;
	if (table->block.size >= TEXT_TABLE_BLOCK_BYTES)
		print_block(table);
	table->row_start = table->block.size;
}

bool text_table_add_row(struct text_table *table, const char *const *cells)
{
	while (*cells && text_table_add(table, bytes_of_string(*cells)))
		cells++;
	text_table_end_row(table, !*cells);
	return !*cells;
}

void text_table_fini(struct text_table *table)
{
	print_block(table);
	buffer_fini(&table->block);
	text_table_init(table, table->to);
}
