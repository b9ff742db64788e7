/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/repair/write_evidence.h"

#include "shim/base/grow.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/param.h>

enum err revision_list_add_run(struct revision_list *list, struct interval run)
{
	assert(run.first > 0);
	if (run.first > run.last)
		return ERR_OK;
	if (list->count == list->capacity &&
	    !grow_on_heap(&list->runs, &list->capacity, 16, sizeof(*list->runs)))
		return fault(ERR_NOMEM, "a list of %zu revisions", list->count + 1);
	list->runs[list->count++] = run;
	return ERR_OK;
}

enum err revision_list_add(struct revision_list *list, int64_t revision)
{
	return revision_list_add_run(list, (struct interval){revision, revision});
}

enum err revision_list_move(struct revision_list *into, struct revision_list *from)
{
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < from->count; i++)
		e = revision_list_add_run(into, from->runs[i]);
	from->count = 0;
	return e;
}

static int compare_runs(const void *left, const void *right)
{
	const struct interval *a = left, *b = right;

	return a->first < b->first ? -1 : a->first > b->first;
}

void revision_list_sort(struct revision_list *list)
{
	size_t last = 0;

	if (!list->count)
		return;
	qsort(list->runs, list->count, sizeof(*list->runs), compare_runs);
	for (size_t i = 1; i < list->count; i++) {
		if (list->runs[i].first <= list->runs[last].last + 1)
			list->runs[last].last = MAX(list->runs[last].last, list->runs[i].last);
		else
			list->runs[++last] = list->runs[i];
	}
	list->count = last + 1;
}

void revision_list_fini(struct revision_list *list)
{
	free(list->runs);
	*list = (struct revision_list){0};
}

void write_evidence_fini(struct write_evidence *evidence)
{
	revision_list_fini(&evidence->dots);
	revision_list_fini(&evidence->unreadable);
	revision_list_fini(&evidence->removed);
}

/* Returns the newest run that begins at or before the revision, or zeros. */
static struct interval run_before(const struct revision_list *list, int64_t revision)
{
	size_t low = 0, high = list->count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (list->runs[middle].first <= revision)
			low = middle + 1;
		else
			high = middle;
	}
	return low ? list->runs[low - 1] : (struct interval){0, 0};
}

struct gap_search {
	const struct revision_list *rows, *dots;
	struct vector *lost;
	size_t count;
};

static enum err search_range(struct gap_search *search, const struct actor *actor,
			     struct interval range)
{
	enum err e = ERR_OK;

	while (!e && range.last >= range.first && search->count < WRITE_GAPS_MAX) {
		struct interval row = run_before(search->rows, range.last);
		struct interval dot = run_before(search->dots, range.last);
		struct interval shown = row.last >= dot.last ? row : dot;

		assert(shown.first <= range.last); /* The search moves towards older revisions. */
		if (shown.last < range.last) {
			e = vector_add(search->lost, actor, MAX(shown.last + 1, range.first),
				       range.last);
			search->count++;
		}
		range.last = shown.first - 1;
	}
	return e;
}

/* A vector sorts the incarnations of a site by their age. */
enum err write_evidence_find_lost(const struct revision_list *rows,
				  const struct revision_list *dots, const struct vector *candidates,
				  struct vector *lost)
{
	struct gap_search search = {rows, dots, lost, 0};
	enum err e = ERR_OK;

	for (size_t i = candidates->count; i > 0; i--) {
		const struct vector_entry *entry = &candidates->entries[i - 1];

		for (size_t j = entry->revisions.count; !e && j > 0; j--)
			e = search_range(&search, &entry->actor, entry->revisions.intervals[j - 1]);
	}
	return e;
}
