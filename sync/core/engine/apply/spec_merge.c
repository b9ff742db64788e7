/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/apply/spec_merge.h"

#include "shim/base/slice.h"
#include "sync/core/codec/managers.h"
#include "sync/core/codec/template_generation.h"
#include "sync/core/engine/apply/common_ancestor.h"
#include "sync/core/ledger/combination.h"
#include "sync/core/merge/combinable.h"
#include "sync/core/merge/ownership.h"
#include "sync/core/merge/view.h"

#define WHY_MANIFESTS \
	BYTES_LITERAL("both sides have applied a manifest, and each describes the whole object")
#define WHY_GATED BYTES_LITERAL("a gate or the limit of the hub applies to the twin's change")

/* --- the site's own writes -------------------------------------------------------------------- */

/* All changes of one key are one write. */
static enum err begin_write(struct spec_merge *spec_merge, struct sibling *ret_write)
{
	struct merge *merge = spec_merge->merge;
	enum err e = spec_merge->write.dot.revision
			     ? ERR_OK
			     : key_begin_own_write(merge->engine->stamper, merge->apply,
						   &spec_merge->write);

	*ret_write = spec_merge->write;
	return e;
}

/* Makes the state, which that write has changed, the result of the merge. */
static enum err take_write(struct spec_merge *spec_merge, const struct policy *policy,
			   const struct state *state)
{
	*spec_merge->state = *state;
	return state_visible(state, policy, &spec_merge->merge->arena, spec_merge->visible);
}

static enum err raise_template_generation(struct spec_merge *spec_merge,
					  const struct policy *policy)
{
	struct arena *arena = &spec_merge->merge->arena;
	struct object before, after;
	struct state state = *spec_merge->state;
	struct column column = {0};
	struct sibling write;
	enum err e = object_split(spec_merge->passing->row->kv.value, arena, &before);

	if (!e)
		e = object_split(spec_merge->visible->value, arena, &after);
	if (!e)
		e = template_generation_raise(&before, &after, false, arena, &column);
	if (e || !column.bytes.size)
		return e;
	e = begin_write(spec_merge, &write);
	write.value = column.bytes;
	if (!e)
		e = combinable_overwrite(&state, &column.id, &write, arena);
	return e ? e : take_write(spec_merge, policy, &state);
}

/* Most merges change no entry, and must not end the revision, so the first run only finds out. */
static enum err merge_ownership(struct spec_merge *spec_merge, const struct policy *policy)
{
	struct merge *merge = spec_merge->merge;
	struct state state = *spec_merge->state;
	struct sibling write = {0};
	enum err e = ownership_merge_effective(&state, policy, &write, &merge->arena);

	if (e || state.births == spec_merge->state->births)
		return e;
	state = *spec_merge->state;
	e = begin_write(spec_merge, &write);
	if (!e)
		e = ownership_merge_effective(&state, policy, &write, &merge->arena);
	return e ? e : take_write(spec_merge, policy, &state);
}

/* The twin shows one of two versions until the combination arrives, and a write there replaces
 * both.  The site writes the other version again, so that it is combined with that write. */
static enum err keep_overlooked(struct spec_merge *spec_merge, const struct policy *policy,
				struct spec_base *base, struct bytes overlooked)
{
	struct state state = *spec_merge->state;
	const struct cell *cell = combinable_versions(&state, base->field).cell;
	struct sibling write;
	enum err e = begin_write(spec_merge, &write);

	write.value = overlooked;
	base->peer = cell->siblings->dot;
	base->first = base->latest = write.dot;
	base->combined_at = 0;
	if (!e)
		e = combinable_add(&state, &cell->id, &write, &spec_merge->merge->arena);
	return e ? e : take_write(spec_merge, policy, &state);
}

/* The site's clients must replace the new version when they write behind the hold. */
static enum err update_view(const struct spec_merge *spec_merge, struct held_record *held)
{
	const struct birth *birth = spec_merge->state->births;
	struct arena *arena = &spec_merge->merge->arena;
	struct state view;
	enum err e = held_record_view(held, arena, &view);

	for (size_t i = 0; !e && view.count == 1 && i < birth->count; i++) {
		const struct cell *cell = &birth->cells[i],
				  *seen = birth_cell(view.births, &cell->id);

		for (size_t j = 0; !e && seen && seen->count == 1 && j < cell->count; j++)
			if (dot_equal(&cell->siblings[j].dot, &spec_merge->write.dot) &&
			    bytes_equal(cell->siblings[j].value, seen->siblings->value))
				e = combinable_overwrite(&view, &cell->id, &cell->siblings[j],
							 arena);
	}
	return e || !view.count ? e : held_record_set_view(held, &view, arena);
}

/* --- what prevents a combination -------------------------------------------------------------- */

/* The site has applied a manifest with this manager since the base, and the entry has a version
 * from the twin with a new time. */
static enum err is_applied_twice(const struct spec_base *base, const struct cell *cell,
				 struct arena *arena, bool *is_twice)
{
	enum err e = ERR_OK;

	if (!managers_is_applier(&cell->id) || !bytes_equal(cell->id.entry, base->applier))
		return ERR_OK;
	for (size_t i = 0; !e && i < cell->count; i++) {
		const struct column entry = {cell->id, cell->siblings[i].value};
		struct bytes time = base->applied_at;

		if (!actor_compare(&cell->siblings[i].dot.actor, &base->hub))
			e = managers_time(&entry, arena, &time);
		*is_twice |= !bytes_equal(time, base->applied_at);
	}
	return e;
}

static enum err has_two_manifests(const struct combination *combination, struct arena *arena,
				  bool *ret_has)
{
	const struct birth *birth = combination->state->births;
	enum err e = ERR_OK;

	*ret_has = false;
	for (size_t i = 0; !e && i < birth->count; i++) {
		const struct cell *cell = &birth->cells[i];

		*ret_has |= cell->count > 1 && is_metadata(&cell->id, "annotations") &&
			    is(cell->id.entry, LAST_APPLIED_ANNOTATION) &&
			    !bytes_equal(cell->siblings[0].value, cell->siblings[1].value);
		for (size_t j = 0; !e && j < combination->count; j++)
			e = is_applied_twice(combination->fields[j].base, cell, arena, ret_has);
	}
	return e;
}

/* The gates judge the twin's version, even if the site's version is the effective one. */
static enum err check_new_versions(struct spec_merge *spec_merge, const struct policy *policy,
				   const struct combination *combination, bool *ret_passes)
{
	struct merge *merge = spec_merge->merge;
	struct passing passing = *spec_merge->passing;
	struct visible theirs = {0};
	bool is_twice;
	enum err e = has_two_manifests(combination, &merge->arena, &is_twice);

	*ret_passes = false;
	passing.visible = &theirs;
	if (!e && !is_twice)
		e = combination_value(combination, COMBINE_THEIRS, policy, &merge->arena, &theirs);
	if (!e && theirs.present)
		e = gate_would_pass(merge, &passing, ret_passes);
	if (!*ret_passes)
		combination_set_outcome(combination, is_twice ? WHY_MANIFESTS : WHY_GATED, true);
	return e;
}

/* --- the decision ----------------------------------------------------------------------------- */

static enum err prepare_combination(struct spec_merge *spec_merge, const struct policy *policy,
				    bool *ret_waits)
{
	const struct passing *passing = spec_merge->passing;
	struct merge *merge = spec_merge->merge;
	struct combination combination;
	struct held_record former;
	struct spec_bases bases;
	bool is_new, is_ready;
	enum err e = spec_base_get(merge->apply, passing->entry->key, &bases);

	if (!e)
		e = held_record_get(merge->engine->stamper, merge->apply, passing->entry->key,
				    &former);
	if (e)
		return e;
	is_new = ancestors_prove(spec_merge, &bases);
	for (size_t i = 0; !e && i < bases.count; i++) {
		struct bytes overlooked = ancestor_find_overlooked(spec_merge, &bases.list[i],
								   combination_is_held(&former));

		is_new |= overlooked.size > 0;
		if (overlooked.size)
			e = keep_overlooked(spec_merge, policy, &bases.list[i], overlooked);
	}
	if (e)
		return e;
	is_ready = combination_find(passing->merged, &bases, &combination);
	if (is_ready && is_new)
		e = check_new_versions(spec_merge, policy, &combination, &is_ready);
	/* A field that is proven now must not be combined later without those checks. */
	for (size_t i = 0; is_new && !is_ready && i < bases.count; i++)
		bases.list[i].is_void |= bases.list[i].peer.revision > 0;
	merge->counts.combinations += is_ready;
	*ret_waits = is_ready && merge->gating->may_hold_for_combination &&
		     (is_new || combination_is_held(&former));
	return e || !is_new ? e : spec_base_put(merge->apply, passing->entry->key, &bases);
}

static enum err decide_edited(struct spec_merge *spec_merge, const struct key_policy *policy,
			      struct held_record *ret_held)
{
	struct passing *passing = spec_merge->passing;
	bool has_versions;
	enum err e = ERR_OK;

	if (spec_base_is_of_kind(&policy->subject) &&
	    (!state_is_settled(passing->merged) || passing->entry->unseen.size))
		e = prepare_combination(spec_merge, &policy->policy, &passing->awaits_combination);
	has_versions = !state_is_settled(passing->merged);
	if (!e)
		e = gate_decide(spec_merge->merge, passing, ret_held);
	if (e || (ret_held->why.size && ret_held->cause == HELD_UNFIT))
		return e;
	spec_merge->merge->counts.combination_holds += combination_is_held(ret_held);
	if (spec_merge->write.dot.revision && ret_held->why.size)
		e = update_view(spec_merge, ret_held);
	if (!e && has_versions && !combination_is_held(ret_held))
		e = merge_ownership(spec_merge, &policy->policy);
	if (!e && slice_is(policy->subject.key.resource, "daemonsets") &&
	    spec_base_is_of_kind(&policy->subject))
		e = raise_template_generation(spec_merge, &policy->policy);
	return e;
}

enum err spec_merge_decide(struct spec_merge *spec_merge, struct held_record *ret_held)
{
	const struct passing *passing = spec_merge->passing;
	struct merge *merge = spec_merge->merge;
	struct stamper *stamper = merge->engine->stamper;
	struct key_policy policy;
	enum err e = ERR_OK;

	if (!merge->from_hub || stamper->config.is_hub || !passing->row->live)
		return gate_decide(merge, passing, ret_held);
	scope_policy(stamper->scope, passing->entry->key, &policy);
	if (!passing->merged->count && spec_base_is_of_kind(&policy.subject))
		e = spec_base_put(merge->apply, passing->entry->key, &(struct spec_bases){0});
	if (e || passing->merged->count != 1 || !passing->visible->present ||
	    rules_flow(&policy.subject, NULL) != FLOW_BOTH)
		return e ? e : gate_decide(merge, passing, ret_held);
	e = decide_edited(spec_merge, &policy, ret_held);
	if (e || !spec_merge->write.dot.revision)
		return e;
	merge->counts.own_writes++;
	atomic_store(&stamper->written[merge->group], spec_merge->write.dot.revision);
	return ERR_OK;
}
