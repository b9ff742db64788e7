/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/apply/common_ancestor.h"

#include "sync/core/ledger/combination.h"
#include "sync/core/ledger/journal.h"
#include "sync/core/ledger/lost_edits.h"
#include "sync/core/ledger/unseen.h"
#include "sync/core/merge/choice.h"
#include "sync/core/merge/combinable.h"
#include "sync/core/merge/removal.h"

/* --- the proof -------------------------------------------------------------------------------- */

static bool has_version(const struct state *state, const struct spec_base *base,
			const struct dot *dot)
{
	return state->count == 1 && combinable_has_version(state, base->field, dot);
}

/* Unlike unseen_has(), this does not accept a list that matches every value. */
static bool is_named_unseen(const struct spec_merge *spec_merge, const struct column_id *id,
			    const struct sibling *version)
{
	struct bytes unseen = spec_merge->passing->entry->unseen;

	return unseen_has(unseen, id, version) && !unseen_has_every_value(unseen);
}

/* An acknowledgment would also cover an older edit that is still in another conflict. */
static void note_saved(struct spec_merge *spec_merge, const struct sibling *version)
{
	const struct scope *scope = spec_merge->merge->engine->stamper->scope;
	const struct birth *birth = spec_merge->state->births;

	for (size_t i = 0; i < birth->count; i++) {
		const struct cell *cell = &birth->cells[i];

		if (cell->count > 1 && !combinable_is(&cell->id) && journal_is_edit(&cell->id) &&
		    !column_is_account(&cell->id) &&
		    !bytes_equal(cell->siblings[0].value, cell->siblings[1].value))
			return;
	}
	spec_merge->saved.stamps[lost_edits_side(scope, &version->dot)] = version->stamp;
}

/* Whether a client of the twin has replaced the base without having seen it. */
static bool is_base_unseen(const struct spec_merge *spec_merge, const struct spec_base *base,
			   const struct column_id *id)
{
	const struct sibling version = {base->dot, base->stamp,
					base->value.size ? base->value : REMOVAL_LOST};

	return unseen_has(spec_merge->passing->entry->unseen, id, &version);
}

/* The hub may have merged the site's writes after its own.  It then has `first` in its context, and
 * no longer shows whether a base from the site was held. */
static bool started_from_base(const struct spec_merge *spec_merge, const struct spec_base *base,
			      const struct column_id *id, const struct dot *write, bool was_shown)
{
	const struct greeting *greeting = &spec_merge->merge->gating->greeting;
	const struct side *hub = &spec_merge->hub;
	bool is_base_seen = was_shown || !actor_compare(&base->dot.actor, &base->hub);

	if (actor_compare(&write->actor, &base->hub) || has_version(hub->state, base, &base->dot) ||
	    is_base_unseen(spec_merge, base, id))
		return false;
	if (!context_has(hub->context, &base->first))
		return true;
	if (is_base_seen && has_version(hub->state, base, &base->first))
		return true;
	return (is_base_seen || greeting->was_shown) && vector_has(&greeting->vector, write) &&
	       !vector_has(&greeting->vector, &base->first);
}

/* The twin can have had the two versions of the last combination in a conflict.  If its client has
 * replaced them, the one that it saw is the base, and the site's first write since then is the
 * combination.  Returns whether the client saw the site's version.  That must have been the only
 * one, because an earlier one would leave the same evidence. */
static bool follow_twin(struct spec_merge *spec_merge, struct spec_base *base,
			const struct column_id *id)
{
	const struct sibling *ours = &base->combined,
			     theirs = {base->dot, base->stamp, base->value};
	bool is_ours_unseen, takes_ours;

	if (!base->combined_at || !ours->value.size)
		return false;
	is_ours_unseen = is_named_unseen(spec_merge, id, ours);
	takes_ours = !is_ours_unseen && ours->dot.revision == base->first.revision &&
		     is_named_unseen(spec_merge, id, &theirs);
	if (is_ours_unseen || takes_ours) {
		base->first.revision = base->combined_at;
		note_saved(spec_merge, takes_ours ? &theirs : ours);
	}
	if (takes_ours) {
		base->dot = ours->dot;
		base->stamp = ours->stamp;
		base->value = ours->value;
	}
	return takes_ours;
}

bool ancestors_prove(struct spec_merge *spec_merge, struct spec_bases *bases)
{
	const struct passing *passing = spec_merge->passing;
	struct actor self = identity_self(spec_merge->merge->engine->stamper->identity);
	struct field_versions_found versions;
	bool is_changed = false;

	for (size_t at = 0; combinable_next_conflict(passing->merged, &at, &versions);) {
		struct spec_base *base = spec_base_find(bases, versions.cell->id.field);
		const struct dot *theirs =
			&versions.list[!actor_compare(&versions.list->dot.actor, &self)].dot;
		bool was_shown;

		if (!base || base->is_void || has_version(passing->old, base, theirs))
			continue;
		was_shown = follow_twin(spec_merge, base, &versions.cell->id);
		base->is_void =
			actor_compare(&base->first.actor, &self) ||
			!started_from_base(spec_merge, base, &versions.cell->id, theirs, was_shown);
		base->peer = *theirs;
		base->outcome = bytes_of(NULL, 0);
		is_changed = true;
	}
	return is_changed;
}

/* --- versions that the twin has overlooked ---------------------------------------------------- */

/* An operator's resolution writes only values that the object had, and must stand. */
static bool has_new_edit(const struct passing *passing)
{
	const struct birth *birth = passing->merged->births;

	for (size_t i = 0; i < birth->count; i++) {
		const struct cell *cell = &birth->cells[i];
		const struct cell *old = birth_cell(passing->old->births, &cell->id);
		bool is_known = false;

		for (size_t j = 0; old && j < old->count; j++)
			is_known |= bytes_equal(old->siblings[j].value, cell->siblings->value);
		if (!is_known && journal_is_edit(&cell->id) && !column_is_account(&cell->id))
			return true;
	}
	return false;
}

/* If the site has written the field again, the twin may have seen its earlier write. */
static bool is_only_write(const struct spec_base *base)
{
	return dot_equal(&base->first, &base->latest) || base->combined_at == base->latest.revision;
}

/* `old` has the site's latest version, and possibly the twin's that waits to be combined. */
static const struct sibling *find_unseen(const struct spec_merge *spec_merge,
					 const struct spec_base *base,
					 const struct field_versions_found *old, bool is_waiting)
{
	const struct column_id *id = &old->cell->id;
	bool is_first_ours = dot_equal(&old->list->dot, &base->latest);
	const struct sibling *ours = &old->list[!is_first_ours],
			     *theirs = &old->list[is_first_ours];
	bool is_ours_unseen = is_named_unseen(spec_merge, id, ours);

	if (!dot_equal(&ours->dot, &base->latest))
		return NULL;
	if (old->count == 1)
		return is_ours_unseen && is_only_write(base) &&
				       !is_base_unseen(spec_merge, base, id)
			       ? ours
			       : NULL;
	if (old->count > 2 || !is_waiting || !dot_equal(&theirs->dot, &base->peer) ||
	    is_ours_unseen == is_named_unseen(spec_merge, id, theirs))
		return NULL;
	return is_ours_unseen ? ours : theirs;
}

struct bytes ancestor_find_overlooked(struct spec_merge *spec_merge, const struct spec_base *base,
				      bool is_waiting)
{
	const struct passing *passing = spec_merge->passing;
	const struct actor self = identity_self(spec_merge->merge->engine->stamper->identity);
	const struct sibling *found = NULL;
	struct field_versions_found old, now;

	if (base->is_void || !spec_merge->merge->gating->may_hold_for_combination ||
	    actor_compare(&base->latest.actor, &self) || passing->old->count != 1 ||
	    !dot_equal(&passing->old->births->dot, &passing->merged->births->dot))
		return bytes_of(NULL, 0);
	old = combinable_versions(passing->old, base->field);
	now = combinable_versions(passing->merged, base->field);
	if (now.count == 1 && now.cell && old.cell &&
	    column_id_equal(&now.cell->id, &old.cell->id) &&
	    !actor_compare(&now.list->dot.actor, &base->hub))
		found = find_unseen(spec_merge, base, &old, is_waiting);
	if (!found || bytes_equal(found->value, now.list->value) ||
	    !combination_is_possible(passing->merged) || !has_new_edit(passing))
		return bytes_of(NULL, 0);
	note_saved(spec_merge, found);
	return found->value;
}
