/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/apply/spec_merge.h"

#include "shim/base/slice.h"
#include "sync/core/codec/scalar.h"
#include "sync/core/codec/template_generation.h"
#include "sync/core/codec/workload.h"
#include "sync/core/ledger/spec_base.h"
#include "sync/core/ledger/unseen.h"
#include "sync/core/merge/view.h"

static bool is_workload(const struct rules_key *key)
{
	return slice_is(key->resource, "deployments") || slice_is(key->resource, "statefulsets") ||
	       slice_is(key->resource, "daemonsets") || slice_is(key->resource, "cronjobs");
}

/* --- the site's write ------------------------------------------------------------------------- */

/* Replaces all versions of a column that the only birth has. */
static enum err overwrite(struct spec_merge *spec_merge, const struct policy *policy,
			  const struct column *column)
{
	struct merge *merge = spec_merge->merge;
	const struct birth *old = spec_merge->state.births;
	struct birth *birth = arena_new(&merge->arena, struct birth);
	struct sibling *sibling = arena_new(&merge->arena, struct sibling);
	struct cell *cells = arena_calloc(&merge->arena, old->count, sizeof(*cells));
	enum err e;

	if (!birth || !sibling || !cells)
		return fault(ERR_NOMEM, "a state of %zu columns", old->count);
	e = space_next_revision(merge->apply);
	spec_merge->dot = (struct dot){identity_self(merge->engine->stamper->identity),
				       space_revision(merge->apply)};
	*sibling = (struct sibling){.dot = spec_merge->dot, .value = column->bytes};
	for (size_t i = 0; i < old->count; i++)
		cells[i] = column_id_equal(&old->cells[i].id, &column->id)
				   ? (struct cell){column->id, sibling, 1}
				   : old->cells[i];
	*birth = (struct birth){old->dot, old->uid, cells, old->count};
	spec_merge->state.births = birth;
	if (!e)
		e = stamper_stamp(merge->engine->stamper, merge->apply, &sibling->stamp);
	return e ? e
		 : state_visible(&spec_merge->state, policy, &merge->arena, &spec_merge->visible);
}

static enum err raise_template_generation(struct spec_merge *spec_merge,
					  const struct policy *policy, bool is_forced)
{
	struct arena *arena = &spec_merge->merge->arena;
	struct object before, after;
	struct column column = {0};
	enum err e = object_split(spec_merge->passing->row->kv.value, arena, &before);

	if (!e)
		e = object_split(spec_merge->visible.value, arena, &after);
	if (!e)
		e = template_generation_raise(&before, &after, is_forced, arena, &column);
	return e || !column.bytes.size ? e : overwrite(spec_merge, policy, &column);
}

/* The twin may have shown the conflict, so the new generation is above that of `conflict`. */
static enum err raise_generation(struct spec_merge *spec_merge, const struct policy *policy,
				 const struct object *conflict)
{
	for (size_t i = 0; i < conflict->count; i++) {
		struct column column = conflict->columns[i];
		struct bytes text;
		int64_t number;

		if (!is_metadata(&column.id, "generation") ||
		    !scalar_read(&column.id, column.bytes, &number, &text) || number == INT64_MAX)
			continue;
		if (!scalar_put_generation(&column.id, number + 1, &spec_merge->merge->arena,
					   &column.bytes))
			return fault(ERR_NOMEM, "a generation");
		return overwrite(spec_merge, policy, &column);
	}
	return ERR_OK;
}

/* --- whether the specs can be combined -------------------------------------------------------- */

/* Each of two applied manifests describes the whole spec. */
static bool is_manifest(const struct column_id *id)
{
	return (is_metadata(id, "annotations") && is(id->entry, LAST_APPLIED_ANNOTATION)) ||
	       (is_metadata(id, "managedFields") && id->entry.size &&
		memmem(id->entry.data, id->entry.size, "Apply", strlen("Apply")) &&
		!id->entry.data[id->entry.size - 1]);
}

static bool has_obstacle(const struct birth *birth)
{
	for (size_t i = 0; i < birth->count; i++) {
		const struct cell *cell = &birth->cells[i];

		if (is_metadata(&cell->id, "deletionTimestamp") ||
		    (cell->count > 1 && is_manifest(&cell->id)) ||
		    (cell->id.part == PART_TYPE && cell->count > 1 &&
		     !bytes_equal(cell->siblings[0].value, cell->siblings[1].value)))
			return true;
	}
	return false;
}

static bool has_version(const struct state *state, const struct column_id *id,
			const struct dot *dot)
{
	return state->count == 1 && cell_has(birth_cell(state->births, id), dot);
}

/* The hub may have merged the site's writes after its own.  It then has `first` in its context, and
 * no longer shows whether a base from the site was held. */
static bool started_from_base(const struct spec_merge *spec_merge, const struct spec_base *base,
			      const struct column_id *id, const struct dot *write)
{
	const struct greeting *greeting = &spec_merge->merge->gating->greeting;
	const struct side *hub = &spec_merge->hub;
	bool is_base_of_hub = !actor_compare(&base->spec.dot.actor, &base->hub);

	if (actor_compare(&write->actor, &base->hub) ||
	    has_version(hub->state, id, &base->spec.dot) ||
	    unseen_has(spec_merge->passing->entry->unseen, id, &base->spec))
		return false;
	if (!context_has(hub->context, &base->first))
		return true;
	if (is_base_of_hub && has_version(hub->state, id, &base->first))
		return true;
	return (is_base_of_hub || greeting->was_shown) && vector_has(&greeting->vector, write) &&
	       !vector_has(&greeting->vector, &base->first);
}

/* --- the combination -------------------------------------------------------------------------- */

static enum err write_combination(struct spec_merge *spec_merge, const struct policy *policy,
				  const struct object *conflict, const struct column *spec)
{
	struct spec_merge tried = *spec_merge;
	struct passing passing = *spec_merge->passing;
	bool passes = false;
	enum err e = overwrite(&tried, policy, spec);

	if (!e)
		e = raise_generation(&tried, policy, conflict);
	if (!e)
		e = raise_template_generation(&tried, policy, true);
	/* The gates see the new value with the old state, in which the hub is still an author. */
	passing.visible = &tried.visible;
	if (!e)
		e = gate_would_pass(spec_merge->merge, &passing, &passes);
	if (passes)
		*spec_merge = tried;
	return e;
}

static enum err combine(struct spec_merge *spec_merge, const struct policy *policy,
			const struct object *conflict, const struct cell *cell)
{
	struct merge *merge = spec_merge->merge;
	struct bytes key = spec_merge->passing->entry->key;
	struct actor self = identity_self(merge->engine->stamper->identity);
	bool is_first_ours = !actor_compare(&cell->siblings[0].dot.actor, &self);
	const struct sibling *ours = &cell->siblings[!is_first_ours];
	const struct sibling *theirs = &cell->siblings[is_first_ours];
	struct column spec = {.id = cell->id};
	struct spec_base base;
	enum err e = spec_base_get(merge->apply, key, &base);

	if (e || !base.spec.value.size)
		return e;
	if (!actor_compare(&base.first.actor, &self) && dot_equal(&base.latest, &ours->dot) &&
	    !has_version(spec_merge->passing->old, &cell->id, &theirs->dot) &&
	    started_from_base(spec_merge, &base, &cell->id, &theirs->dot))
		e = workload_merge(
			conflict,
			&(struct workload_specs){base.spec.value, ours->value, theirs->value},
			&merge->arena, &spec.bytes);
	if (!e && spec.bytes.size)
		e = write_combination(spec_merge, policy, conflict, &spec);
	/* The twin's next write may start from its own spec, without any write of the site.  After
	 * a conflict, its ancestor is unknown. */
	base.spec = spec_merge->dot.revision ? *theirs : (struct sibling){0};
	base.latest = spec_merge->dot;
	if (spec_merge->dot.revision)
		merge->engine->stamper->spec_written = spec_merge->dot.revision;
	return e ? e : spec_base_put(merge->apply, key, &base);
}

static enum err combine_if_conflicting(struct spec_merge *spec_merge, const struct policy *policy)
{
	const struct passing *passing = spec_merge->passing;
	const struct column *spec;
	const struct cell *cell;
	struct object conflict;
	enum err e;

	if (!passing->merged->count)
		return spec_base_put(spec_merge->merge->apply, passing->entry->key,
				     &(struct spec_base){0});
	if (!passing->row->live || passing->merged->count > 1 ||
	    has_obstacle(passing->merged->births))
		return ERR_OK;
	e = object_split(passing->visible->value, &spec_merge->merge->arena, &conflict);
	spec = e ? NULL : workload_spec(&conflict);
	cell = spec ? birth_cell(passing->merged->births, &spec->id) : NULL;
	return cell && cell->count == 2 ? combine(spec_merge, policy, &conflict, cell) : e;
}

enum err spec_merge_decide(struct spec_merge *spec_merge, struct held_record *ret_held)
{
	struct merge *merge = spec_merge->merge;
	struct stamper *stamper = merge->engine->stamper;
	struct passing passing = *spec_merge->passing;
	struct key_policy policy;
	enum err e;

	if (!merge->from_hub || stamper->config.is_hub)
		return gate_decide(merge, &passing, ret_held);
	scope_policy(stamper->scope, passing.entry->key, &policy);
	if (!is_workload(&policy.subject.key) || !spec_base_applies(stamper, &policy.subject))
		return gate_decide(merge, &passing, ret_held);
	e = combine_if_conflicting(spec_merge, &policy.policy);
	passing.visible = &spec_merge->visible;
	if (!e)
		e = gate_decide(merge, &passing, ret_held);
	if (!e && !spec_merge->dot.revision && passing.row->live && passing.merged->count == 1 &&
	    (!ret_held->why.size || ret_held->cause != HELD_UNFIT) &&
	    slice_is(policy.subject.key.resource, "daemonsets"))
		e = raise_template_generation(spec_merge, &policy.policy, false);
	if (e || !spec_merge->dot.revision)
		return e;
	merge->counts.own_writes++;
	atomic_store(&stamper->written[merge->group], spec_merge->dot.revision);
	return ERR_OK;
}
