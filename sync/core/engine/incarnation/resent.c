/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/incarnation/resent.h"

#include "sync/core/ledger/journal.h"
#include "sync/core/merge/choice.h"
#include "sync/core/merge/removal.h"

struct resent_search {
	struct ending journal;
	bool (*is_doubted)(const struct context *context, const struct dot *dot);
	const struct state *old;
	size_t count;
};

/* Incarnations share a revision only if the later one has renamed the write (rename.h). */
static bool is_renamed(const struct context *known, const struct dot *dot)
{
	if (context_has(known, dot))
		return false;
	for (size_t i = 0; i < known->vector->count; i++) {
		const struct vector_entry *entry = &known->vector->entries[i];

		if (!memcmp(&entry->actor.site, &dot->actor.site, SITE_BYTES) &&
		    entry->actor.incarnation < dot->actor.incarnation &&
		    revset_contains(&entry->revisions, dot->revision))
			return true;
	}
	return false;
}

static bool has_field(const struct state *state, struct bytes uid, const struct column_id *id)
{
	for (size_t i = 0; i < state->count; i++)
		if (bytes_equal(state->births[i].uid, uid) && birth_cell(&state->births[i], id))
			return true;
	return false;
}

static enum err note(struct resent_search *search, struct bytes uid, const struct column_id *id,
		     const struct sibling *sibling)
{
	search->count++;
	return journal_resent(&search->journal, uid, id, sibling);
}

static enum err search_birth(struct resent_search *search, const struct birth *birth)
{
	const struct context *context = search->journal.seen;
	enum err e = ERR_OK;

	if (birth->count && search->is_doubted(context, &birth->dot) &&
	    !state_has_uid(search->old, birth->uid))
		return note(search, birth->uid, &(struct column_id){.part = PART_TYPE},
			    &(struct sibling){.dot = birth->dot,
					      .stamp = birth->cells[0].siblings[0].stamp});
	for (size_t i = 0; i < birth->count; i++) {
		const struct cell *cell = &birth->cells[i];

		for (size_t j = 0; !e && j < cell->count; j++)
			if (search->is_doubted(context, &cell->siblings[j].dot) &&
			    cell->id.part != PART_TYPE && !column_is_account(&cell->id) &&
			    !removal_is_marker(&cell->id) &&
			    !has_field(search->old, birth->uid, &cell->id))
				e = note(search, birth->uid, &cell->id, &cell->siblings[j]);
	}
	return e;
}

static enum err search_state(struct resent_search *search, const struct state *state)
{
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < state->count; i++)
		e = search_birth(search, &state->births[i]);
	return e;
}

enum err resent_note_merge(struct merge *merge, struct bytes key, const struct context *known,
			   const struct state *old, const struct state *merged)
{
	struct resent_search search = {
		.journal = {merge->engine->stamper, merge->apply, key, .seen = known},
		.is_doubted = is_renamed,
		.old = old,
	};
	enum err e = merge->group == GROUP_CORE ? search_state(&search, merged) : ERR_OK;

	return e || !search.count ? e : merge_note(merge, NOTICE_RESENT, key, bytes_of(NULL, 0));
}

enum err resent_note_own(struct open_key *open, const struct vector *doubted, size_t *count)
{
	const struct context context = {.vector = doubted};
	const struct state nothing = {0};
	struct resent_search search = {
		.journal = {open->stamper, open->apply, open->key, .seen = &context},
		.is_doubted = context_has,
		.old = &nothing,
	};
	enum err e = search_state(&search, &open->state);

	*count += search.count;
	return e;
}
