/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/window/parts.h"

#include "shim/base/slice.h"

#include <assert.h>
#include <stdlib.h>

struct dot_entry { /* a dot, and an entry that names it */
	struct dot dot;
	size_t entry;
};

static int compare_dot_entries(const void *a, const void *b)
{
	const struct dot_entry *x = a, *y = b;
	int order = dot_compare(&x->dot, &y->dot);

	return order ? order : (x->entry > y->entry) - (x->entry < y->entry);
}

/* Finds for each entry the last entry with which it shares a dot, or else the entry itself. */
static void reach(struct dot_entry *pairs, size_t count, size_t *ret_reach)
{
	qsort(pairs, count, sizeof(*pairs), compare_dot_entries);
	for (size_t i = count, last = 0; i-- > 0;) {
		size_t *own = &ret_reach[pairs[i].entry];

		if (i + 1 == count || dot_compare(&pairs[i].dot, &pairs[i + 1].dot) != 0)
			last = pairs[i].entry;
		if (*own < last)
			*own = last;
	}
}

enum err parts_split(const struct entry *entries, size_t count, struct arena *arena,
		     struct window_parts *ret_parts)
{
	size_t dots = 0, placed = 0, parts = 0, furthest = 0;
	size_t *reaches = arena_calloc(arena, count + 1, sizeof(*reaches));
	struct dot_entry *pairs;
	bool fits = true;

	for (size_t i = 0; i < count; i++) {
		dots += entries[i].touch_count;
		fits &= !entries[i].wildcard;
	}
	pairs = arena_calloc(arena, dots + 1, sizeof(*pairs));
	if (!reaches || !pairs)
		return fault(ERR_NOMEM, "the parts of a window");
	for (size_t i = 0; i < count; i++) {
		reaches[i] = i;
		for (size_t j = 0; j < entries[i].touch_count; j++)
			pairs[placed++] = (struct dot_entry){entries[i].touches[j], i};
	}
	reach(pairs, placed, reaches);
	/* The ends overwrite only elements that were already read. */
	for (size_t i = 0; i < count; i++) {
		furthest = reaches[i] > furthest ? reaches[i] : furthest;
		if (furthest != i)
			continue;
		fits &= i + 1 - (parts ? reaches[parts - 1] : 0) <= PART_KEYS_MAX;
		reaches[parts++] = i + 1;
	}
	assert(parts ? reaches[parts - 1] == count : !count);
	*ret_parts = (struct window_parts){reaches, parts, fits};
	return ERR_OK;
}

bool parts_is_receipt(struct bytes key)
{
	return slice_skip(&key, "/registry/replicasets/kedge-system/");
}

static bool has_receipt(const struct entry *entries, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (parts_is_receipt(entries[i].key))
			return true;
	return false;
}

enum err parts_defer_receipts(struct entry *entries, struct window_parts *parts,
			      struct arena *arena, size_t *ret_others)
{
	size_t total = parts->count ? parts->ends[parts->count - 1] : 0, placed = 0, count = 0;
	struct entry *sorted = calloc(total + 1, sizeof(*sorted));
	size_t *ends = arena_calloc(arena, parts->count + 1, sizeof(*ends));

	if (!sorted || !ends) {
		free(sorted);
		return fault(ERR_NOMEM, "the parts of a window");
	}
	for (int takes_receipts = 0; takes_receipts <= 1; takes_receipts++) {
		*ret_others = count;
		for (size_t i = 0, begin = 0; i < parts->count; begin = parts->ends[i++]) {
			size_t size = parts->ends[i] - begin;

			if (has_receipt(entries + begin, size) != takes_receipts)
				continue;
			memcpy(sorted + placed, entries + begin, size * sizeof(*sorted));
			placed += size;
			ends[count++] = placed;
		}
	}
	memcpy(entries, sorted, total * sizeof(*sorted));
	free(sorted);
	parts->ends = ends;
	return ERR_OK;
}

enum err parts_dots(const struct entry *entries, size_t count, struct vector *ret_dots)
{
	enum err e = ERR_OK;

	*ret_dots = (struct vector){.count = 0};
	for (size_t i = 0; i < count; i++)
		for (size_t j = 0; !e && j < entries[i].touch_count; j++) {
			const struct dot *dot = &entries[i].touches[j];

			e = vector_add(ret_dots, &dot->actor, dot->revision, dot->revision);
		}
	if (e)
		vector_fini(ret_dots);
	return e;
}
