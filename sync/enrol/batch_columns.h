/* SPDX-License-Identifier: Apache-2.0 */
/* batch_columns.h - finds the heading of a list of machines, and its columns of names and labels.
 * Internal to sync/enrol.
 *
 * Ownership: the keys belong to the batch.  Errors: in problem[], without the line number. */
#ifndef SYNC_ENROL_BATCH_COLUMNS_H
#define SYNC_ENROL_BATCH_COLUMNS_H

#include "shim/base/csv.h"
#include "sync/enrol/batch.h"

struct batch_columns {
	struct csv_row heading; /* zeroed if the list has none */
	size_t name;
	const char *keys[CSV_COLUMNS_MAX]; /* NULL: the column is not a label */
};

/* `first` is the row that `reader` has just read, and `columns` is zeroed. */
enum err batch_columns_find(struct batch_columns *columns, struct enrol_batch *batch,
			    const struct csv_reader *reader, const struct csv_row *first,
			    char problem[ENROL_PROBLEM_BYTES]);
/* Refuses a row with text in a column that has no heading. */
enum err batch_columns_check_row(const struct batch_columns *columns,
				 const struct enrol_batch *batch, const struct csv_row *row,
				 char problem[ENROL_PROBLEM_BYTES]);
/* Adds the labels of a row to the batch. */
enum err batch_columns_take_labels(const struct batch_columns *columns, struct enrol_batch *batch,
				   const struct csv_row *row, const char *site,
				   char problem[ENROL_PROBLEM_BYTES]);
bool batch_is_heading(enum name_source source, struct bytes cell);
/* Refuses a cell that a spreadsheet or an editor has changed. */
enum err batch_check_cell(struct bytes cell, char problem[ENROL_PROBLEM_BYTES]);

#endif
