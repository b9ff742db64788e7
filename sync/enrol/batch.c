/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/batch.h"

#include "shim/base/lookalike.h"
#include "shim/base/slice.h"
#include "sync/enrol/problem.h"
#include "sync/enrol/text.h"

#include <stdlib.h>

static enum err add_line(struct enrol_batch *batch, struct bytes line, size_t number,
			 char problem[ENROL_PROBLEM_BYTES])
{
	struct batch_entry entry = {.line = number};
	char cause[ENROL_PROBLEM_BYTES];

	if (batch->count == BATCH_NAMES_MAX)
		return problem_say(problem, ERR_MALFORMED,
				   "the list has more than %d names. Split it, and create a token "
				   "for each part",
				   BATCH_NAMES_MAX);
	if (lookalike_in(line))
		return problem_say(problem, ERR_MALFORMED, "line %zu contains %s; " LOOKALIKE_MEND,
				   number, lookalike_in(line));
	for (size_t i = 0; i < line.size; i++)
		if (strchr(",;\t\r", line.data[i]))
			return problem_say(
				problem, ERR_MALFORMED,
				"line %zu has several columns. Write one name on each line",
				number);
	if (!machine_name_convert(batch->name_from, line, &entry.name, cause))
		return problem_say(problem, ERR_MALFORMED, "line %zu: %s", number, cause);
	batch->entries[batch->count++] = entry;
	return ERR_OK;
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
	enum err e = ERR_OK;
	struct bytes line;

	if (text.size && memchr(text.data, 0, text.size))
		return problem_say(problem, ERR_MALFORMED,
				   "the list contains NUL bytes. Save it as plain text in UTF-8, "
				   "not in UTF-16");
	batch->entries = calloc(BATCH_NAMES_MAX, sizeof(*batch->entries));
	if (!batch->entries)
		return problem_no_memory(problem);
	for (size_t number = 1; !e && line_next(&text, &line); number++) {
		slice_skip(&line, "\xef\xbb\xbf");
		line = slice_trim(slice_until(line, '#'));
		if (line.size)
			e = add_line(batch, line, number, problem);
	}
	if (!e && !batch->count)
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
	if (batch)
		free(batch->entries);
}
