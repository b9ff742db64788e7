/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/eviction.h"

#include <assert.h>
#include <stdlib.h>

/* A group loses its items in the order of their age, so the size that it has when an item is its
 * oldest is known in advance.  Sorting by that size gives the order in which items are dropped. */
struct eviction_rank {
	uint64_t group;
	size_t index;	    /* in `items` */
	size_t group_bytes; /* of this item and the newer ones of its group */
};

static int compare_ages(const struct eviction_rank *a, const struct eviction_rank *b)
{
	return (a->index > b->index) - (a->index < b->index);
}

static int compare_groups(const void *left, const void *right)
{
	const struct eviction_rank *a = left, *b = right;

	if (a->group != b->group)
		return a->group < b->group ? -1 : 1;
	return compare_ages(a, b);
}

static int compare_group_bytes(const void *left, const void *right)
{
	const struct eviction_rank *a = left, *b = right;

	if (a->group_bytes != b->group_bytes)
		return a->group_bytes > b->group_bytes ? -1 : 1;
	return compare_ages(a, b);
}

static void sort_ranks(struct eviction_rank *ranks, size_t count)
{
	qsort(ranks, count, sizeof(*ranks), compare_groups);
	for (size_t i = count - 1; i > 0; i--)
		if (ranks[i - 1].group == ranks[i].group)
			ranks[i - 1].group_bytes += ranks[i].group_bytes;
	qsort(ranks, count, sizeof(*ranks), compare_group_bytes);
}

enum err eviction_choose(struct eviction_item *items, size_t count, size_t bytes_max)
{
	struct eviction_rank *ranks;
	size_t bytes = 0, ranked = 0;

	for (size_t i = 0; i < count; i++)
		bytes += items[i].is_dropped ? 0 : items[i].bytes;
	if (bytes <= bytes_max)
		return ERR_OK;
	ranks = calloc(count, sizeof(*ranks));
	if (!ranks)
		return fault(ERR_NOMEM, "the eviction order of %zu records", count);
	for (size_t i = 0; i < count; i++)
		if (!items[i].is_dropped)
			ranks[ranked++] = (struct eviction_rank){items[i].group, i, items[i].bytes};
	sort_ranks(ranks, ranked);
	for (size_t i = 0; bytes > bytes_max; i++) {
		assert(i < ranked);
		items[ranks[i].index].is_dropped = true;
		bytes -= items[ranks[i].index].bytes;
	}
	free(ranks);
	return ERR_OK;
}
