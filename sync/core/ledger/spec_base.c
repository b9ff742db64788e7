/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/spec_base.h"

#include "shim/base/slice.h"
#include "sync/core/codec/managers.h"
#include "sync/core/ledger/records.h"
#include "sync/core/merge/combinable.h"
#include "sync/core/merge/removal.h"

#define CONTEXT_RECORD "hub-context"

/* --- records ---------------------------------------------------------------------------------- */

static bool take_dot(struct wire *wire, struct dot *ret_dot)
{
	return actor_take(wire, &ret_dot->actor) && revision_take(wire, &ret_dot->revision);
}

static bool take_base(struct wire *wire, struct spec_base *base)
{
	uint64_t is_void = 0;
	bool ok;

	*base = (struct spec_base){.field = BYTES_LITERAL("spec")};
	ok = actor_take(wire, &base->hub) && take_dot(wire, &base->dot) &&
	     take_dot(wire, &base->first) && take_dot(wire, &base->latest) &&
	     wire_take_number(wire, UINT64_MAX, &base->stamp) &&
	     wire_take_bytes(wire, SIZE_MAX, &base->value);
	if (!ok || !wire_left(wire))
		return ok;
	ok = wire_take_bytes(wire, SIZE_MAX, &base->field) &&
	     revision_take(wire, &base->peer.revision) &&
	     wire_take_bytes(wire, SIZE_MAX, &base->applier) &&
	     wire_take_bytes(wire, SIZE_MAX, &base->applied_at) &&
	     revision_take(wire, &base->combined_at) &&
	     revision_take(wire, &base->combined.dot.revision) &&
	     wire_take_number(wire, UINT64_MAX, &base->combined.stamp) &&
	     wire_take_bytes(wire, SIZE_MAX, &base->combined.value) &&
	     wire_take_bytes(wire, SIZE_MAX, &base->outcome) && wire_take_number(wire, 1, &is_void);
	base->combined.dot.actor = base->first.actor;
	base->peer.actor = base->hub;
	base->is_void = is_void;
	return ok;
}

static bool put_base(struct buffer *record, const struct spec_base *base)
{
	return actor_put(record, &base->hub) && dot_put(record, &base->dot) &&
	       dot_put(record, &base->first) && dot_put(record, &base->latest) &&
	       wire_put_number(record, base->stamp) &&
	       wire_put_bytes(record, base->is_void ? bytes_of(NULL, 0) : base->value) &&
	       wire_put_bytes(record, base->field) &&
	       wire_put_number(record, (uint64_t)base->peer.revision) &&
	       wire_put_bytes(record, base->applier) && wire_put_bytes(record, base->applied_at) &&
	       wire_put_number(record, (uint64_t)base->combined_at) &&
	       wire_put_number(record, (uint64_t)base->combined.dot.revision) &&
	       wire_put_number(record, base->combined.stamp) &&
	       wire_put_bytes(record, base->combined.value) &&
	       wire_put_bytes(record, base->outcome) && wire_put_number(record, base->is_void);
}

static void decode(struct bytes record, struct spec_bases *bases)
{
	struct wire wire = wire_of(record);

	bases->count = 0;
	while (wire_left(&wire) && bases->count < SPEC_BASES_MAX &&
	       take_base(&wire, &bases->list[bases->count]))
		bases->count++;
}

struct spec_base *spec_base_find(struct spec_bases *bases, struct bytes field)
{
	for (size_t i = 0; i < bases->count; i++)
		if (bytes_equal(bases->list[i].field, field))
			return &bases->list[i];
	return NULL;
}

enum err spec_base_get(struct space_apply *apply, struct bytes key, struct spec_bases *ret_bases)
{
	struct bytes record;
	bool found;
	enum err e = space_get_state(apply, record_of_key(RECORD_BASE, key), &found, &record);

	decode(!e && found ? record : bytes_of(NULL, 0), ret_bases);
	return e;
}

enum err spec_base_read(struct space_reader *reader, struct bytes key, struct arena *arena,
			struct spec_bases *ret_bases)
{
	struct bytes record;
	enum err e = record_get(reader, record_of_key(RECORD_BASE, key), arena, &record);

	decode(e ? bytes_of(NULL, 0) : record, ret_bases);
	return e;
}

enum err spec_base_put(struct space_apply *apply, struct bytes key, const struct spec_bases *bases)
{
	struct buffer record = BUFFER_INIT(STATE_VALUE_BYTES_MAX);
	size_t left = SPEC_BASE_BYTES_MAX;
	bool fits = true;

	for (size_t i = 0; fits && i < bases->count; i++) {
		struct spec_base base = bases->list[i];
		size_t size = base.field.size + base.applier.size + base.applied_at.size +
			      (base.is_void ? 0 : base.value.size);

		if (size > left)
			continue;
		if (base.is_void || !base.combined_at || size + base.combined.value.size > left)
			base.combined.value.size = 0;
		left -= size + base.combined.value.size;
		fits = put_base(&record, &base);
	}
	if (fits && !record.size)
		return space_delete_state(apply, record_of_key(RECORD_BASE, key));
	return record_put(apply, record_of_key(RECORD_BASE, key), &record, fits);
}

/* --- what the hub has received ---------------------------------------------------------------- */

enum err spec_base_note_merge(struct stamper *stamper, struct space_apply *apply,
			      const struct actor *hub, const struct vector *vector)
{
	struct buffer value = BUFFER_INIT(META_BYTES_MAX);
	struct actor self = identity_self(stamper->identity);
	struct vector kept = {0};
	struct bytes stored;
	bool found = false, fits;
	enum err e = vector_copy(vector, &kept);

	if (!stamper->spec_written)
		stamper->spec_written = space_revision(apply);
	vector_cut(&kept, &self, stamper->spec_written);
	vector_cut(&kept, hub, 0);
	fits = actor_put(&value, hub) && vector_encode(&kept, &value);
	vector_fini(&kept);
	if (!e)
		e = space_get_state(apply, record_named(CONTEXT_RECORD), &found, &stored);
	if (!e && !(found && bytes_equal(stored, buffer_bytes(&value))))
		return record_put(apply, record_named(CONTEXT_RECORD), &value, fits);
	buffer_fini(&value);
	return e;
}

static enum err find_at_hub(struct space_apply *apply, const struct dot *dot, struct actor *ret_hub,
			    bool *ret_is)
{
	struct vector vector = {0};
	struct bytes value = {0};
	struct wire wire;
	bool found;
	enum err e = space_get_state(apply, record_named(CONTEXT_RECORD), &found, &value);

	wire = wire_of(value);
	*ret_is = !e && found && actor_take(&wire, ret_hub) && !vector_decode(&wire, &vector) &&
		  (!actor_compare(&dot->actor, ret_hub) || vector_has(&vector, dot));
	vector_fini(&vector);
	return e;
}

/* --- writes ----------------------------------------------------------------------------------- */

/* A valid combination of two grants can allow what neither writer intended, and kedge must not
 * write Secrets.  The next three kinds change often, and have only atomic lists.  API servers store
 * a definition as v1beta1, and do not serve that version. */
static bool is_never_combined(struct bytes resource)
{
	static const char *const resources[] = {"roles",
						"rolebindings",
						"clusterroles",
						"clusterrolebindings",
						"secrets",
						"services/endpoints",
						"endpointslices",
						"controllerrevisions",
						"apiextensions.k8s.io/customresourcedefinitions"};

	for (size_t i = 0; i < sizeof(resources) / sizeof(*resources); i++)
		if (slice_is(resource, resources[i]))
			return true;
	return !resource.size;
}

bool spec_base_is_of_kind(const struct rules_subject *subject)
{
	return !subject->rule->atomic && rules_flow(subject, NULL) == FLOW_BOTH &&
	       !is_never_combined(subject->key.resource);
}

bool spec_base_is_changed(const struct stamper *stamper, const struct spec_write *write)
{
	return !stamper->config.is_hub &&
	       combinable_is_changed(write->objects[0], write->objects[1]) &&
	       spec_base_is_of_kind(write->subject);
}

/* Finds the version that the client saw, unless the field had different ones.  If both sides had
 * made the same change, the hub's version is the one that it is known to have. */
static bool find_replaced(const struct spec_write *write, const struct actor *self,
			  struct bytes field, struct sibling *ret_version)
{
	const struct column_id marker = removal_marker_of(&(struct column_id){.field = field});
	const struct column *seen = removal_find_column(&marker, write->objects[0]);
	struct field_versions_found old = combinable_versions(write->states[0], field);

	*ret_version = old.list[old.count == 2 && !actor_compare(&old.list->dot.actor, self)];
	if (!old.count)
		ret_version->dot = write->states[0]->births->dot;
	return !old.differ && old.count <= 2 &&
	       bytes_equal(ret_version->value, seen ? seen->bytes : bytes_of(NULL, 0));
}

static enum err note_applier(const struct spec_write *write, struct arena *arena,
			     struct spec_base *base)
{
	const struct object *old = write->objects[0], *new = write->objects[1];
	enum err e = ERR_OK;

	for (size_t i = 0; !e && !base->applier.size && i < new->count; i++) {
		const struct column *entry = &new->columns[i], *before;
		struct bytes times[2] = {0};

		if (!managers_is_applier(&entry->id))
			continue;
		before = column_id_find(old->columns, old->count, sizeof(*before), &entry->id);
		e = managers_time(entry, arena, &times[1]);
		if (!e && before)
			e = managers_time(before, arena, &times[0]);
		if (!bytes_equal(times[0], times[1])) {
			base->applier = entry->id.entry;
			base->applied_at = times[0];
		}
	}
	return e;
}

static enum err note_field(struct stamper *stamper, struct space_apply *apply,
			   const struct spec_write *write, struct bytes field,
			   struct spec_bases *bases)
{
	const struct dot dot = {identity_self(stamper->identity), write->row->revision};
	struct spec_base *known = spec_base_find(bases, field), base = {.field = field};
	struct sibling old;
	bool is_known = find_replaced(write, &dot.actor, field, &old), is_at_hub = false;
	bool continues =
		is_known && known && !known->is_void && dot_equal(&known->latest, &old.dot);
	enum err e = ERR_OK;

	/* A version of the twin that waits for its combination still needs the older base. */
	if (is_known && !(continues && write->awaits_combination && known->peer.revision))
		e = find_at_hub(apply, &old.dot, &base.hub, &is_at_hub);
	if (is_at_hub) {
		base.dot = old.dot;
		base.stamp = old.stamp;
		base.value = old.value;
		base.first = dot;
	} else if (continues) {
		base = *known;
	}
	base.latest = dot;
	if (known)
		*known = bases->list[--bases->count];
	if (e || (!is_at_hub && !continues) || bases->count == SPEC_BASES_MAX)
		return e;
	bases->list[bases->count] = base;
	return note_applier(write, &stamper->arena, &bases->list[bases->count++]);
}

static bool writes_field(const struct cell *cell, const struct dot *dot)
{
	return combinable_is(&cell->id) && cell_has(cell, dot);
}

static bool writes_any_field(const struct state *state, const struct dot *dot)
{
	for (size_t i = 0; i < state->count; i++)
		for (size_t j = 0; j < state->births[i].count; j++)
			if (writes_field(&state->births[i].cells[j], dot))
				return true;
	return false;
}

static bool can_have_bases(const struct spec_write *write)
{
	const struct state *old = write->states[0], *new = write->states[1];

	return (!write->is_behind || write->awaits_combination) && old->count == 1 &&
	       new->count == 1 && dot_equal(&old->births->dot, &new->births->dot) &&
	       write->objects[0]->format ==
		       write->objects[1]->format &&bytes_equal(write->objects[0]->api_version,
							       write->objects[1]->api_version);
}

enum err spec_base_note_write(struct stamper *stamper, struct space_apply *apply,
			      const struct spec_write *write)
{
	const struct stamp_row *row = write->row;
	const struct dot dot = {identity_self(stamper->identity), row->revision};
	const struct birth *birth = write->states[1]->births;
	struct spec_bases bases;
	enum err e;

	if (stamper->config.is_hub)
		return write->is_behind && writes_any_field(write->states[1], &dot)
			       ? record_put_number(apply, record_named(SPEC_BASE_BEHIND_RECORD),
						   row->revision)
			       : ERR_OK;
	if (write->objects[!row->tombstone]->format == OBJECT_OPAQUE &&
	    !write->objects[0]->uid.size)
		return ERR_OK;
	if (!spec_base_is_of_kind(write->subject) ||
	    (!row->tombstone && row->old_present && !writes_any_field(write->states[1], &dot)))
		return ERR_OK;
	if (!row->tombstone)
		stamper->spec_written = row->revision;
	if (!row->old_present)
		return ERR_OK;
	if (!can_have_bases(write))
		return space_delete_state(apply, record_of_key(RECORD_BASE, row->key));
	e = spec_base_get(apply, row->key, &bases);
	for (size_t i = 0; !e && i < birth->count; i++)
		if (writes_field(&birth->cells[i], &dot))
			e = note_field(stamper, apply, write, birth->cells[i].id.field, &bases);
	return e ? e : spec_base_put(apply, row->key, &bases);
}
