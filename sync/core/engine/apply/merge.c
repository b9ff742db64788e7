/* SPDX-License-Identifier: Apache-2.0 */
/* merge.c - the start and the end of a merge, and its notes; all on the writer. */
#include "sync/core/engine/apply/merge.h"

enum err merge_begin(struct merge *merge, struct space_apply *apply)
{
	merge->apply = apply;
	merge->sender_revision = 0;
	merge->tally.change = (struct growth_change){0};
	merge->first = space_revision(apply);
	merge->last = merge->first - 1;
	arena_init(&merge->arena, KEY_ARENA_BYTES);
	return clock_at(&merge->engine->clock, merge->group, merge->first - 1, &merge->local);
}

enum err merge_note(struct merge *merge, enum notice_kind kind, struct bytes key, struct bytes why)
{
	struct merge_note *note = arena_new(merge->job_arena, struct merge_note);
	char *text = arena_calloc(merge->job_arena, why.size + 1, 1);

	if (!note || !text)
		return fault(ERR_NOMEM, "a note on a key");
	if (why.size)
		memcpy(text, why.data, why.size);
	*note = (struct merge_note){.kind = kind, .key = key, .text = text};
	if (merge->last_note)
		merge->last_note->next = note;
	else
		merge->notes = note;
	merge->last_note = note;
	return ERR_OK;
}

void merge_receive_stamps(struct merge *merge, const struct state *theirs)
{
	struct stamper *stamper = merge->engine->stamper;
	hlc_stamp newest = 0;
	int64_t wall_ms = ledger_wall_ms(&stamper->config);

	for (size_t i = 0; i < theirs->count; i++)
		for (size_t j = 0; j < theirs->births[i].count; j++) {
			const struct cell *cell = &theirs->births[i].cells[j];

			for (size_t k = 0; k < cell->count; k++)
				if (cell->siblings[k].stamp > newest)
					newest = cell->siblings[k].stamp;
		}
	if (newest && hlc_receive(&stamper->hlc, wall_ms, newest) == HLC_AHEAD)
		merge->counts.clocks_ahead++;
}

struct dot merge_take_own_dot(struct merge *merge)
{
	struct stamper *stamper = merge->engine->stamper;
	int64_t revision = space_revision(merge->apply);

	atomic_store(&stamper->written[merge->group], revision);
	return (struct dot){identity_self(stamper->identity), revision};
}

void merge_fini(struct merge *merge)
{
	vector_fini(&merge->local);
	arena_fini(&merge->arena);
}
