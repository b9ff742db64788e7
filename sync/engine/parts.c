/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/engine/parts.h"

#include <stdlib.h>

struct place { /* of a dot */
	struct dot dot;
	size_t entry;
};

static int compare_places(const void *a, const void *b)
{
	const struct place *x = a, *y = b;
	int order = dot_compare(&x->dot, &y->dot);

	return order ? order : (x->entry > y->entry) - (x->entry < y->entry);
}

/* For each entry the last one with which it shares a dot, itself at least. */
static void reach(struct place *places, size_t count, size_t *ret_reach)
{
	qsort(places, count, sizeof(*places), compare_places);
	for (size_t i = count, last = 0; i-- > 0;) {
		size_t *own = &ret_reach[places[i].entry];

		if (i + 1 == count || dot_compare(&places[i].dot, &places[i + 1].dot) != 0)
			last = places[i].entry;
		if (*own < last)
			*own = last;
	}
}

enum err parts_cut(const struct entry *entries, size_t count, struct arena *arena,
		   size_t **ret_ends, size_t *ret_count, bool *ret_fits)
{
	size_t dots = 0, placed = 0, parts = 0, furthest = 0;
	size_t *reaches = arena_calloc(arena, count + 1, sizeof(*reaches));
	struct place *places;

	*ret_fits = true;
	for (size_t i = 0; i < count; i++) {
		dots += entries[i].touch_count;
		*ret_fits &= !entries[i].wildcard;
	}
	places = arena_calloc(arena, dots + 1, sizeof(*places));
	if (!reaches || !places)
		return fault(ERR_NOMEM, "the parts of a window");
	for (size_t i = 0; i < count; i++) {
		reaches[i] = i;
		for (size_t j = 0; j < entries[i].touch_count; j++)
			places[placed++] = (struct place){entries[i].touches[j], i};
	}
	reach(places, placed, reaches);
	for (size_t i = 0; i < count; i++) { /* no end is written over a reach that is to come */
		furthest = reaches[i] > furthest ? reaches[i] : furthest;
		if (furthest != i)
			continue;
		*ret_fits &= i + 1 - (parts ? reaches[parts - 1] : 0) <= PART_KEYS_MAX;
		reaches[parts++] = i + 1;
	}
	*ret_ends = reaches;
	*ret_count = parts;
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
