/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/combination.h"

#include "shim/base/slice.h"
#include "sync/core/codec/managers.h"
#include "sync/core/codec/scalar.h"
#include "sync/core/codec/template_generation.h"
#include "sync/core/ledger/siblings.h"
#include "sync/core/merge/combinable.h"
#include "sync/core/merge/ownership.h"
#include "sync/core/merge/view.h"
#include "sync/core/reconcile/digest.h"

#include <assert.h>
#include <stdio.h>

#define TICKET_PREFIX "kedge-combination-"
#define TICKET_DIGEST_BYTES 12

/* --- the versions ----------------------------------------------------------------------------- */

bool combination_is_possible(const struct state *state)
{
	const struct birth *birth = state->count == 1 ? state->births : NULL;
	const struct cell *types = birth_cell(birth, &(struct column_id){.part = PART_TYPE});
	struct object_type type;

	if (!birth || !types || !object_type_read(types->siblings->value, &type))
		return false;
	for (size_t i = 1; i < types->count; i++)
		if (!bytes_equal(types->siblings[i].value, types->siblings->value))
			return false;
	for (size_t i = 0; i < birth->count; i++) {
		const struct column_id *id = &birth->cells[i].id;

		if (is_metadata(id, "deletionTimestamp") ||
		    (combinable_is(id) && id->part != PART_EMPTY &&
		     id->layout != type.field_layout))
			return false;
	}
	return true;
}

bool combination_find(const struct state *state, struct spec_bases *bases,
		      struct combination *ret_combination)
{
	struct field_versions_found versions;

	*ret_combination = (struct combination){.state = state};
	if (!combination_is_possible(state))
		return false;
	for (size_t at = 0; combinable_next_conflict(state, &at, &versions);) {
		struct spec_base *base = spec_base_find(bases, versions.cell->id.field);
		bool is_first_ours = base && dot_equal(&versions.list->dot, &base->latest);
		const struct sibling *ours = &versions.list[!is_first_ours];
		const struct sibling *theirs = &versions.list[is_first_ours];

		if (!base || base->is_void || versions.count != 2 ||
		    ret_combination->count == SPEC_BASES_MAX ||
		    !dot_equal(&ours->dot, &base->latest) || !dot_equal(&theirs->dot, &base->peer))
			return false;
		ret_combination->fields[ret_combination->count++] = (struct combined_field){
			versions.cell->id, base, {{.value = base->value}, *ours, *theirs}};
	}
	return ret_combination->count > 0;
}

/* Returns the state with one version of each combined field, as if `write` had written it. */
static enum err choose(const struct combination *combination, enum combine_side side,
		       struct sibling write, struct arena *arena, struct state *ret_state)
{
	enum err e = ERR_OK;

	*ret_state = *combination->state;
	for (size_t i = 0; !e && i < combination->count; i++) {
		const struct combined_field *field = &combination->fields[i];

		/* The write of a combination leaves a marker only if it finds a value to remove. */
		write.value = field->versions[side].value;
		if (write.dot.revision && !write.value.size)
			write.value = field->versions[COMBINE_THEIRS].value;
		e = combinable_overwrite(ret_state, &field->id, &write, arena);
	}
	return e;
}

enum err combination_value(const struct combination *combination, enum combine_side side,
			   const struct policy *policy, struct arena *arena,
			   struct visible *ret_visible)
{
	struct state state;
	enum err e = choose(combination, side, (struct sibling){0}, arena, &state);

	if (!e)
		e = ownership_merge_all(&state, NULL, &(struct sibling){0}, arena);
	return e ? e : state_visible(&state, policy, arena, ret_visible);
}

void combination_set_outcome(const struct combination *combination, struct bytes why, bool is_final)
{
	for (size_t i = 0; i < combination->count; i++) {
		combination->fields[i].base->outcome = why;
		combination->fields[i].base->is_void = is_final;
	}
}

/* --- tickets ---------------------------------------------------------------------------------- */

enum err combination_ticket(struct bytes key, const struct state *state,
			    char ret_ticket[COMBINATION_TICKET_BYTES])
{
	struct buffer dots = BUFFER_INIT(META_BYTES_MAX);
	bool fits = wire_put_bytes(&dots, key) && state_put_canonical(state, &dots);
	const struct bytes bytes = buffer_bytes(&dots);
	uint8_t digest[TICKET_DIGEST_BYTES];
	int used = snprintf(ret_ticket, COMBINATION_TICKET_BYTES, TICKET_PREFIX);

	digest_of(&bytes, 1, sizeof(digest), digest);
	buffer_fini(&dots);
	for (size_t i = 0; i < sizeof(digest); i++)
		used += snprintf(ret_ticket + used, 3, "%02x", digest[i]);
	assert(used < COMBINATION_TICKET_BYTES);
	return fits ? ERR_OK : fault(ERR_NOMEM, "the digest of a state");
}

static bool is_ticket(const struct column_id *id)
{
	struct bytes key = id->entry;

	return slice_skip(&key, TICKET_PREFIX) && managers_name(id).data;
}

struct bytes combination_ticket_of(const struct object *old, const struct object *written)
{
	for (size_t i = 0; i < written->count; i++) {
		const struct column_id *id = &written->columns[i].id;

		if (is_ticket(id) &&
		    !column_id_find(old->columns, old->count, sizeof(*old->columns), id))
			return managers_name(id);
	}
	return bytes_of(NULL, 0);
}

/* --- the write -------------------------------------------------------------------------------- */

struct acceptance {
	struct combination_write *write;
	struct arena *arena;
	struct sibling own;	/* the dot and the stamp of the write */
	struct object conflict; /* the effective value before; the twin may show it */
	struct object merged;	/* the same with the site's versions and with united managers */
};

static bool is_counter(const struct column_id *id)
{
	return is_metadata(id, "generation") ||
	       (is_metadata(id, "annotations") && is(id->entry, TEMPLATE_GENERATION));
}

/* Both sides have raised the counters, and neither value is worth a conflict or a journal entry. */
static enum err settle_counters(struct acceptance *acceptance, struct state *state)
{
	struct sibling version = acceptance->own;
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < acceptance->conflict.count; i++) {
		const struct column *column = &acceptance->conflict.columns[i];

		version.value = column->bytes;
		if (is_counter(&column->id))
			e = combinable_overwrite(state, &column->id, &version, acceptance->arena);
	}
	return e;
}

static enum err split_visible(struct acceptance *acceptance, struct object *ret_object)
{
	struct combination_write *write = acceptance->write;
	struct visible visible;
	enum err e = state_visible(&write->state, write->policy, acceptance->arena, &visible);

	if (e || !visible.present)
		return e ? e : ERR_OVERTAKEN;
	write->row.old_value = visible.value;
	return object_split(visible.value, acceptance->arena, ret_object);
}

/* Controllers and `kubectl rollout status` must see a generation that neither side has shown. */
static bool raise_generation(const struct acceptance *acceptance, struct column *column)
{
	const struct object *conflict = &acceptance->conflict;
	const struct column *shown =
		column_id_find(conflict->columns, conflict->count, sizeof(*shown), &column->id);
	struct bytes text;
	int64_t number;

	if (!shown || scalar_compare(&column->id, column->bytes, shown->bytes) > 0 ||
	    !scalar_read(&shown->id, shown->bytes, &number, &text) || !number ||
	    number == INT64_MAX)
		return true;
	return scalar_put_generation(&column->id, number + 1, acceptance->arena, &column->bytes);
}

static size_t copy_managers(const struct object *object, struct column *columns)
{
	size_t count = 0;

	for (size_t i = 0; i < object->count; i++)
		if (is_metadata(&object->columns[i].id, "managedFields") &&
		    !is_ticket(&object->columns[i].id))
			columns[count++] = object->columns[i];
	return count;
}

/* If the API server has changed the encoding, its own entries stay, without the ticket. */
static enum err make_value(struct acceptance *acceptance, struct column *columns)
{
	const struct object *written = acceptance->write->object, *merged = &acceptance->merged;
	const struct object *managers = written->format == merged->format ? merged : written;
	struct arena *arena = acceptance->arena;
	struct column counter;
	size_t count = 0;
	enum err e =
		template_generation_raise(&acceptance->conflict, written, true, arena, &counter);

	for (size_t i = 0; !e && i < written->count; i++) {
		struct column column = written->columns[i];

		if (is_metadata(&column.id, "generation") && !raise_generation(acceptance, &column))
			return fault(ERR_NOMEM, "a generation");
		if (counter.bytes.size && column_id_equal(&column.id, &counter.id))
			column = counter;
		if (!is_metadata(&column.id, "managedFields")) {
			columns[count++] = column;
		} else if (managers) {
			count += copy_managers(managers, columns + count);
			managers = NULL;
		}
	}
	return e ? e : object_splice(columns, count, arena, &acceptance->write->row.value);
}

static enum err merge_managers(struct acceptance *acceptance, const struct combination *combination,
			       struct state *state)
{
	struct combined_objects objects = {acceptance->write->row.value,
					   .twin = combination->fields->base->hub};
	enum err e = ERR_OK;

	for (int i = 0; !e && i < 2; i++) {
		struct visible side = {0};

		e = combination_value(combination, i ? COMBINE_THEIRS : COMBINE_OURS,
				      acceptance->write->policy, acceptance->arena, &side);
		objects.sides[i] = side.value;
	}
	return e ? e : ownership_merge_all(state, &objects, &acceptance->own, acceptance->arena);
}

static enum err rewrite(struct acceptance *acceptance, const struct combination *combination)
{
	struct combination_write *write = acceptance->write;
	struct column *columns;
	enum err e = split_visible(acceptance, &acceptance->conflict);

	if (!e)
		e = choose(combination, COMBINE_OURS, acceptance->own, acceptance->arena,
			   &write->state);
	if (!e)
		e = merge_managers(acceptance, combination, &write->state);
	if (!e)
		e = settle_counters(acceptance, &write->state);
	if (!e)
		e = split_visible(acceptance, &acceptance->merged);
	if (e)
		return e;
	columns = arena_calloc(acceptance->arena, write->object->count + acceptance->merged.count,
			       sizeof(*columns));
	return columns ? make_value(acceptance, columns)
		       : fault(ERR_NOMEM, "an object of %zu columns", write->object->count);
}

/* The twin's next write may start from its own version, without having seen the site's. */
static void advance_bases(const struct combination *combination, const struct dot *dot)
{
	for (size_t i = 0; i < combination->count; i++) {
		const struct sibling *theirs = &combination->fields[i].versions[COMBINE_THEIRS];
		struct spec_base *base = combination->fields[i].base;

		base->dot = theirs->dot;
		base->stamp = theirs->stamp;
		base->value = theirs->value;
		base->latest = *dot;
		base->combined_at = dot->revision;
		base->combined = combination->fields[i].versions[COMBINE_OURS];
		base->peer.revision = 0;
		base->outcome = bytes_of(NULL, 0);
	}
}

enum err combination_accept(struct stamper *stamper, struct space_apply *apply,
			    struct combination_write *write)
{
	const struct state known = write->state;
	const struct bytes key = write->row.key;
	struct acceptance acceptance = {write, &stamper->arena, .own.stamp = write->stamp};
	struct siblings_change change = {.key = key, .before = &known, .after = &write->state};
	char ticket[COMBINATION_TICKET_BYTES];
	struct combination combination;
	struct held_record held;
	struct spec_bases bases;
	enum err e = combination_ticket(key, &known, ticket);

	assert(!stamper->config.is_hub && write->row.old_present);
	acceptance.own.dot = (struct dot){identity_self(stamper->identity), write->row.revision};
	if (!e)
		e = held_record_get(stamper, apply, key, &held);
	if (!e)
		e = spec_base_get(apply, key, &bases);
	if (e)
		return e;
	if (!slice_is(write->ticket, ticket) || (held.why.size && !combination_is_held(&held)) ||
	    !combination_find(&known, &bases, &combination) ||
	    !bytes_equal(known.births->uid, write->object->uid))
		return ERR_OVERTAKEN;
	e = rewrite(&acceptance, &combination);
	advance_bases(&combination, &acceptance.own.dot);
	if (!e)
		e = spec_base_put(apply, key, &bases);
	if (!e)
		e = held_record_drop(stamper, apply, key);
	return e ? e : siblings_note(stamper, apply, &change, &stamper->arena);
}
