/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/records/trail.h"

#include <stdlib.h>

/* The revision at which the trail ends, and then " KINDHASH@SEQUENCE" for each step. */
#define TRAIL_ANNOTATION "kedge.dev/trail"

struct trail trail_read(struct workspace *work, struct bytes stored, const struct receipt *receipt)
{
	struct stored_object object;
	struct trail trail = {0};
	struct bytes text;

	if (!stored.size || !stored_open(work, stored, &object))
		return trail;
	text = stored_entry(work, &object, "annotations", TRAIL_ANNOTATION);
	if (!text.size || !slice_is(slice_cut(&text, ' '), receipt_latest(receipt)))
		return trail;
	while (text.size && trail.count < TRAIL_MAX) {
		const char *word = (const char *)WORKSPACE_JOIN(work, slice_cut(&text, ' ')).data;
		struct trail_step *step = &trail.steps[trail.count++];
		char *end;

		if (!word[0] || !strchr("cnghjr", word[0]))
			return (struct trail){0};
		step->kind = (enum trail_kind)word[0];
		step->hash = (uint32_t)strtoul(word + 1, &end, 16);
		step->sequence = *end == '@' ? strtoll(end + 1, NULL, 10) : 0;
	}
	return trail;
}

struct bytes trail_write(struct workspace *work, const struct trail *trail, struct bytes stored,
			 const struct receipt *receipt)
{
	struct bytes words[1 + TRAIL_MAX] = {bytes_of_string(receipt_latest(receipt))};
	struct stored_object object;
	struct stored_edit edit;

	if (!stored.size || !stored_open(work, stored, &object))
		return stored;
	for (size_t i = 0; i < trail->count; i++) {
		const struct trail_step *step = &trail->steps[i];

		words[1 + i] = workspace_format(work, " %c%08x@%lld", (int)step->kind, step->hash,
						(long long)step->sequence);
	}
	edit = stored_edit_copy(work, &object);
	stored_edit_annotate(&edit, TRAIL_ANNOTATION,
			     workspace_join(work, words, 1 + trail->count));
	return stored_edit_finish(&edit);
}

const struct trail_step *trail_content(const struct trail *trail, size_t count)
{
	while (count--)
		if (trail->steps[count].kind == TRAIL_CONTENT ||
		    trail->steps[count].kind == TRAIL_NEW_CONTENT ||
		    trail->steps[count].kind == TRAIL_GOOD_CONTENT)
			return &trail->steps[count];
	return NULL;
}

bool trail_has(const struct trail *trail, enum trail_kind kind, uint32_t hash)
{
	for (size_t i = 0; i < trail->count; i++)
		if (trail->steps[i].kind == kind && trail->steps[i].hash == hash)
			return true;
	return false;
}

static void remove_at(struct trail *trail, size_t at)
{
	trail->count--;
	memmove(trail->steps + at, trail->steps + at + 1,
		(trail->count - at) * sizeof(*trail->steps));
}

void trail_add(struct trail *trail, struct trail_step step)
{
	if (trail->count == TRAIL_MAX)
		remove_at(trail, trail_content(trail, trail->count) == trail->steps);
	trail->steps[trail->count++] = step;
}

void trail_add_content(struct trail *trail, struct trail_step step, bool was_healthy)
{
	const struct trail_step *last = trail_content(trail, trail->count);

	if (last && last->hash == step.hash)
		return;
	if (last && was_healthy)
		trail->steps[last - trail->steps].kind = TRAIL_GOOD_CONTENT;
	trail_add(trail, step);
}

void trail_remove(struct trail *trail, uint32_t hash)
{
	for (size_t i = trail->count; i--;)
		if (trail->steps[i].hash == hash) {
			remove_at(trail, i);
			return;
		}
}
