/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/batch.h"

#include "shim/base/slice.h"
#include "sync/enrol/batch_columns.h"
#include "sync/enrol/problem.h"

#include <stdlib.h>

static enum err add_row(struct enrol_batch *batch, const struct batch_columns *columns,
			const struct csv_row *row, char problem[ENROL_PROBLEM_BYTES])
{
	const struct bytes name = row->cells[columns->name];
	struct batch_entry entry = {.line = row->line};

	if (batch->count == BATCH_NAMES_MAX)
		return problem_say(problem, ERR_MALFORMED,
				   "the list has more than %d names. Split it, and create a token "
				   "for each part",
				   BATCH_NAMES_MAX);
	if (!name.size)
		return problem_say(problem, ERR_MALFORMED,
				   "the name in column %zu is missing. Add it, or delete the row",
				   columns->name + 1);
	if (batch_check_cell(name, problem))
		return ERR_MALFORMED;
	if (slice_find_any(name, ",;\t\r\n") < name.size)
		return problem_say(
			problem, ERR_MALFORMED,
			"the name has several columns or lines. Begin the file with a row of "
			"headings, and use the same separator in all rows");
	if (batch_is_heading(batch->name_from, name) ||
	    bytes_equal(name, columns->heading.cells[columns->name]))
		return problem_say(
			problem, ERR_MALFORMED,
			"this heading is not the first row. Delete it, or the rows above it");
	if (batch_columns_check_row(columns, batch, row, problem) ||
	    !machine_name_convert(batch->name_from, name, &entry.name, problem))
		return ERR_MALFORMED;
	batch->entries[batch->count++] = entry;
	return batch_columns_take_labels(columns, batch, row, entry.name.text, problem);
}

static int compare_entries(const void *left, const void *right)
{
	const struct batch_entry *a = left, *b = right;
	int order = strcmp(a->name.text, b->name.text);

	return order ? order : (a->line > b->line) - (a->line < b->line);
}

static enum err sort_unique(struct enrol_batch *batch, char problem[ENROL_PROBLEM_BYTES])
{
	const struct batch_entry *entries = batch->entries;

	qsort(batch->entries, batch->count, sizeof(*entries), compare_entries);
	for (size_t i = 1; i < batch->count; i++)
		if (!strcmp(entries[i - 1].name.text, entries[i].name.text))
			return problem_say(problem, ERR_MALFORMED,
					   "lines %zu and %zu both give the site name %s. Each "
					   "machine needs a name of its own",
					   entries[i - 1].line, entries[i].line,
					   entries[i].name.text);
	return ERR_OK;
}

enum err enrol_batch_parse(struct bytes text, struct enrol_batch *batch,
			   char problem[ENROL_PROBLEM_BYTES])
{
	struct batch_columns columns = {0};
	char cause[ENROL_PROBLEM_BYTES];
	struct csv_reader reader;
	struct csv_row row;
	enum err e = ERR_OK;

	if (!csv_init(&reader, text))
		return problem_say(problem, ERR_MALFORMED, "%s", reader.problem);
	batch->entries = calloc(BATCH_NAMES_MAX, sizeof(*batch->entries));
	batch->label_keys = json_array();
	batch->secret_columns = json_array();
	batch->labels = json_object();
	if (!batch->entries || !batch->label_keys || !batch->secret_columns || !batch->labels)
		return problem_no_memory(problem);
	for (bool is_first = true; !e && csv_next(&reader, &row); is_first = false) {
		if (is_first)
			e = batch_columns_find(&columns, batch, &reader, &row, cause);
		if (!e && row.line != columns.heading.line)
			e = add_row(batch, &columns, &row, cause);
	}
	if (e || reader.problem)
		return problem_say(problem, e ? e : ERR_MALFORMED, "line %zu: %s", row.line,
				   e ? cause : reader.problem);
	if (!batch->count)
		e = problem_say(problem, ERR_MALFORMED,
				"the list is empty. Write one name on each line");
	return e ? e : sort_unique(batch, problem);
}

size_t enrol_batch_count(const struct enrol_batch *batch, enum batch_outcome outcome)
{
	size_t count = 0;

	for (size_t i = 0; i < batch->count; i++)
		count += batch->entries[i].outcome == outcome;
	return count;
}

void enrol_batch_fini(struct enrol_batch *batch)
{
	if (!batch)
		return;
	free(batch->entries);
	json_decref(batch->label_keys);
	json_decref(batch->secret_columns);
	json_decref(batch->labels);
}
