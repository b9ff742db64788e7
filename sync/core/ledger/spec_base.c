/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/spec_base.h"

#include "sync/core/codec/workload.h"
#include "sync/core/ledger/records.h"

#define CONTEXT_RECORD "hub-context"

/* --- records ---------------------------------------------------------------------------------- */

static bool take_dot(struct wire *wire, struct dot *ret_dot)
{
	return actor_take(wire, &ret_dot->actor) && revision_take(wire, &ret_dot->revision);
}

enum err spec_base_get(struct space_apply *apply, struct bytes key, struct spec_base *ret_base)
{
	struct spec_base base = {0};
	struct bytes value = {0};
	struct wire wire;
	bool found;
	enum err e = space_get_state(apply, record_of_key(RECORD_BASE, key), &found, &value);

	wire = wire_of(value);
	if (e || !found || !actor_take(&wire, &base.hub) || !take_dot(&wire, &base.spec.dot) ||
	    !take_dot(&wire, &base.first) || !take_dot(&wire, &base.latest) ||
	    !wire_take_number(&wire, UINT64_MAX, &base.spec.stamp) ||
	    !wire_take_bytes(&wire, WORKLOAD_SPEC_BYTES_MAX, &base.spec.value))
		base = (struct spec_base){0};
	*ret_base = base;
	return e;
}

enum err spec_base_put(struct space_apply *apply, struct bytes key, const struct spec_base *base)
{
	struct buffer value = BUFFER_INIT(WORKLOAD_SPEC_BYTES_MAX + KIB);

	if (!base->spec.value.size || base->spec.value.size > WORKLOAD_SPEC_BYTES_MAX)
		return space_delete_state(apply, record_of_key(RECORD_BASE, key));
	return record_put(apply, record_of_key(RECORD_BASE, key), &value,
			  actor_put(&value, &base->hub) && dot_put(&value, &base->spec.dot) &&
				  dot_put(&value, &base->first) && dot_put(&value, &base->latest) &&
				  wire_put_number(&value, base->spec.stamp) &&
				  wire_put_bytes(&value, base->spec.value));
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

bool spec_base_applies(const struct stamper *stamper, const struct rules_subject *subject)
{
	return !stamper->config.is_hub && !subject->rule->atomic &&
	       rules_flow(subject, NULL) == FLOW_BOTH;
}

bool spec_base_is_changed(const struct stamper *stamper, const struct spec_write *write)
{
	const struct column *spec = workload_spec(write->objects[1]);

	return spec && spec_base_applies(stamper, write->subject) &&
	       !object_has(write->objects[0], &spec->id, spec->bytes);
}

/* Returns NULL if the object or its spec has several versions. */
static const struct sibling *only_spec(const struct state *state, const struct column_id *id)
{
	const struct cell *cell = state->count == 1 ? birth_cell(state->births, id) : NULL;

	return cell && cell->count == 1 ? cell->siblings : NULL;
}

static enum err replace_spec(struct space_apply *apply, struct bytes key, const struct sibling *old,
			     const struct dot *dot)
{
	struct spec_base base = {.spec = *old, .first = *dot};
	bool is_at_hub;
	enum err e = find_at_hub(apply, &old->dot, &base.hub, &is_at_hub);

	if (!e && !is_at_hub)
		e = spec_base_get(apply, key, &base);
	if (!is_at_hub && !dot_equal(&base.latest, &old->dot))
		base.spec.value.size = 0;
	base.latest = *dot;
	return e ? e : spec_base_put(apply, key, &base);
}

enum err spec_base_note_write(struct stamper *stamper, struct space_apply *apply,
			      const struct spec_write *write)
{
	const struct stamp_row *row = write->row;
	const struct column *spec = workload_spec(write->objects[!row->tombstone]);
	const struct dot dot = {identity_self(stamper->identity), row->revision};
	const struct sibling *old, *new;

	if (spec && write->is_behind && stamper->config.is_hub)
		return record_put_number(apply, record_named(SPEC_BASE_BEHIND_RECORD),
					 row->revision);
	if (!spec || !spec_base_applies(stamper, write->subject))
		return ERR_OK;
	old = only_spec(write->states[0], &spec->id);
	new = only_spec(write->states[1], &spec->id);
	if (new && !dot_equal(&new->dot, &dot))
		return ERR_OK;
	stamper->spec_written = row->revision;
	if (!old || !new || write->is_behind ||
	    !dot_equal(&write->states[0]->births->dot, &write->states[1]->births->dot))
		return spec_base_put(apply, row->key, &(struct spec_base){0});
	return replace_spec(apply, row->key, old, &dot);
}
