/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/repair/catalog.h"

#include "shim/base/grow.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/param.h>

#define FIRST_CAPACITY 64

void catalog_fini(struct catalog *catalog)
{
	free(catalog->entries);
	free(catalog->gaps);
	*catalog = (struct catalog){0};
}

void catalog_add(struct catalog *catalog, struct row_entry entry)
{
	if (catalog->count < catalog->capacity ||
	    grow_on_heap(&catalog->entries, &catalog->capacity, FIRST_CAPACITY, sizeof(entry)))
		catalog->entries[catalog->count++] = entry;
	else if (!catalog->error)
		catalog->error = fault(ERR_NOMEM, "the list of rows");
}

void catalog_add_gap(struct catalog *catalog, int64_t from, int64_t to)
{
	if (from > to)
		return;
	if (catalog->gap_count < catalog->gap_capacity ||
	    grow_on_heap(&catalog->gaps, &catalog->gap_capacity, FIRST_CAPACITY,
			 sizeof(struct gap)))
		catalog->gaps[catalog->gap_count++] = (struct gap){from, to};
	else if (!catalog->error)
		catalog->error = fault(ERR_NOMEM, "the list of missing rows");
}

void catalog_take_gaps(struct catalog *catalog, struct catalog *other)
{
	catalog->gap_count = 0;
	for (size_t i = 0; i < other->gap_count; i++)
		catalog_add_gap(catalog, other->gaps[i].from, other->gaps[i].to);
	if (other->error)
		catalog->error = other->error;
	catalog_fini(other);
	catalog_sort(catalog);
}

/* Entries and gaps both begin with the number that orders them. */
static int by_number(const void *left, const void *right)
{
	const int64_t *a = left, *b = right;

	return *a < *b ? -1 : *a > *b;
}

static void sort_gaps(struct catalog *catalog)
{
	struct gap *gaps = catalog->gaps;
	size_t kept = 0;

	if (catalog->gap_count)
		qsort(gaps, catalog->gap_count, sizeof(*gaps), by_number);
	for (size_t i = 0; i < catalog->gap_count; i++)
		if (kept && gaps[i].from - 1 <= gaps[kept - 1].to)
			gaps[kept - 1].to = MAX(gaps[kept - 1].to, gaps[i].to);
		else
			gaps[kept++] = gaps[i];
	catalog->gap_count = kept;
}

void catalog_sort(struct catalog *catalog)
{
	struct row_entry *entries = catalog->entries;
	size_t kept = 0;

	if (catalog->count > catalog->sorted)
		qsort(entries, catalog->count, sizeof(*entries), by_number);
	for (size_t i = 0; i < catalog->count; i++) {
		if (!entries[i].number)
			continue;
		if (!kept || entries[i].number != entries[kept - 1].number)
			entries[kept++] = entries[i];
		else if (entries[i].state < entries[kept - 1].state)
			entries[kept - 1] = entries[i];
	}
	catalog->count = catalog->sorted = kept;
	sort_gaps(catalog);
}

void catalog_assert_sorted(const struct catalog *catalog)
{
	const struct gap *gaps = catalog->gaps;

	assert(catalog->sorted == catalog->count);
	for (size_t i = 0; i < catalog->count; i++)
		assert(catalog->entries[i].number &&
		       (!i || catalog->entries[i - 1].number < catalog->entries[i].number));
	for (size_t i = 0; i < catalog->gap_count; i++)
		assert(gaps[i].from <= gaps[i].to && (!i || gaps[i - 1].to < gaps[i].from));
}

struct row_entry *catalog_find(const struct catalog *catalog, int64_t number)
{
	if (!catalog->sorted)
		return NULL;
	return bsearch(&number, catalog->entries, catalog->sorted, sizeof(struct row_entry),
		       by_number);
}

static int by_overlap(const void *left, const void *right)
{
	const struct gap *a = left, *b = right;

	return a->to < b->from ? -1 : a->from > b->to;
}

bool catalog_has_gap(const struct catalog *catalog, int64_t from, int64_t to)
{
	struct gap range = {from, to};

	return from <= to && catalog->gap_count &&
	       bsearch(&range, catalog->gaps, catalog->gap_count, sizeof(range), by_overlap);
}

int64_t catalog_newest(const struct catalog *catalog)
{
	for (size_t i = catalog->sorted; i--;)
		if (catalog->entries[i].state != STATE_BAD_HEADER)
			return catalog->entries[i].number;
	return 0;
}
