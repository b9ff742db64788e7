/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/key.h"

#include "sync/core/ledger/kept_volume.h"
#include "sync/core/ledger/service_token.h"

/* Only a state that was stored without reference to the value is known. */
static enum err decode_lost(struct row_meta *meta, struct arena *arena, struct state *ret_state)
{
	enum err e = meta_decode(meta->state, &(struct shown){0}, NULL, arena, ret_state);

	meta->overlaid = false;
	return e == ERR_MALFORMED ? ERR_OK : e;
}

enum err key_decode_split(const struct stamper *stamper, struct split_row split,
			  struct arena *arena, struct row_meta *ret_meta, struct state *ret_state)
{
	const struct apply_row *row = split.row;
	struct shown shown = {row->live, row->kv.value, split.object};
	struct dot plain = {identity_actor_at(stamper->identity, row->newest_revision),
			    row->newest_revision};
	enum err e = row_meta_decode(row->meta, arena, ret_meta);

	if (!e && row->is_lost)
		return decode_lost(ret_meta, arena, ret_state);
	if (!e && !ret_meta->state.size && (row->meta.size || !row->live)) {
		*ret_state = (struct state){0}; /* the key is deleted */
		return ERR_OK;
	}
	if (!e && !row->meta.size)
		e = service_token_remove(stamper, row->kv.value, arena, &ret_meta->overlaid,
					 &shown.value);
	if (!e && !row->meta.size && ret_meta->overlaid)
		shown = (struct shown){true, shown.value, NULL};
	return e ? e : meta_decode(ret_meta->state, &shown, &plain, arena, ret_state);
}

enum err key_decode(const struct stamper *stamper, const struct apply_row *row, struct arena *arena,
		    struct row_meta *ret_meta, struct state *ret_state)
{
	return key_decode_split(stamper, (struct split_row){row, NULL}, arena, ret_meta, ret_state);
}

enum err key_visible(const struct stamper *stamper, struct bytes key, const struct state *state,
		     struct arena *arena, struct visible *ret_visible)
{
	struct key_policy policy;

	scope_policy(stamper->scope, key, &policy);
	return state_visible(state, &policy.policy, arena, ret_visible);
}

enum err key_has_other_uid(const struct apply_row *row, struct bytes uid, struct arena *arena,
			   bool *ret_has)
{
	struct object object;
	enum err e = row->live ? object_split(row->kv.value, arena, &object) : ERR_OK;

	*ret_has = !e && row->live && !row->is_lost && !bytes_equal(object.uid, uid);
	return e;
}

enum err key_has_other_object(const struct apply_row *row, struct bytes value, struct arena *arena,
			      bool *ret_has)
{
	struct object object = {0};
	enum err e = row->live ? object_split(value, arena, &object) : ERR_OK;

	return e ? e : key_has_other_uid(row, object.uid, arena, ret_has);
}

enum err key_write(struct stamper *stamper, struct space_apply *apply, const struct key_write *row,
		   struct row_meta *meta, struct arena *arena)
{
	struct space_row made = {.kv = {.key = row->key, .lease = row->lease},
				 .is_deleted = !row->shown.present,
				 .is_visible = row->is_heard};
	struct shown shown = row->shown;
	enum err e = stamper_reserve(stamper, space_revision(apply));

	if (!e && stamper->config.keeps_volumes)
		e = kept_volume_note_merge(stamper, apply, row, arena, &shown);
	if (!e && row->is_heard && !shown.present && row->before->live)
		e = deleted_note(stamper, apply, row->key, row->before->kv.value, false);
	made.kv.value = shown.value;
	if (!e)
		e = meta_encode(row->state, &shown, arena, &meta->state);
	if (!e)
		e = stamper_row(stamper, meta, space_revision(apply), row->key, shown.value, arena,
				&made.meta);
	return e ? e : space_write(apply, &made);
}

/* --- a key that the writer has opened --------------------------------------------------------- */

enum err key_begin_own_write(struct stamper *stamper, struct space_apply *apply,
			     struct sibling *ret_write)
{
	enum err e = space_next_revision(apply);

	*ret_write =
		(struct sibling){.dot = {identity_self(stamper->identity), space_revision(apply)}};
	return e ? e : stamper_stamp(stamper, apply, &ret_write->stamp);
}

enum err key_open(struct stamper *stamper, struct space_apply *apply, struct bytes key,
		  struct open_key *ret_open)
{
	*ret_open = (struct open_key){.stamper = stamper, .apply = apply, .key = key};
	arena_init(&ret_open->arena, KEY_ARENA_BYTES);
	return space_get(apply, key, &ret_open->row);
}

enum err key_read_state(struct open_key *open, const struct object *object)
{
	return key_decode_split(open->stamper, (struct split_row){&open->row, object}, &open->arena,
				&open->meta, &open->state);
}

enum err key_rewrite(struct open_key *open, struct shown shown, bool is_heard)
{
	const struct key_write row = {open->key,	  &open->state, shown,
				      open->row.kv.lease, is_heard,	&open->row};
	enum err e = space_next_revision(open->apply);

	open->meta.merged = true;
	open->meta.touch_count = 0;
	return e ? e : key_write(open->stamper, open->apply, &row, &open->meta, &open->arena);
}

void key_close(struct open_key *open)
{
	arena_fini(&open->arena);
}

/* --- the overlaid field ----------------------------------------------------------------------- */

const struct column *overlaid_column(const struct object *object)
{
	for (size_t i = 0; i < object->count; i++) {
		const struct column_id *id = &object->columns[i].id;

		if (id->part == PART_ENTRY && bytes_equal(id->field, BYTES_LITERAL("status")) &&
		    bytes_equal(id->sub, BYTES_LITERAL("conditions")) &&
		    bytes_equal(id->entry, BYTES_LITERAL("Ready")))
			return &object->columns[i];
	}
	return service_token_column(object);
}

/* Returns the object with its Ready condition replaced by `ready`, or removed. */
enum err overlaid_replace(const struct object *object, const struct column *ready,
			  struct arena *arena, struct bare_row *ret_lifted)
{
	const struct column *old = overlaid_column(object);
	struct object *made = &ret_lifted->object;
	size_t size = object->count * sizeof(*made->columns);

	*made = *object;
	made->columns = arena_alloc(arena, size + 1);
	if (!made->columns)
		return fault(ERR_NOMEM, "%zu columns", object->count);
	memcpy(made->columns, object->columns, size);
	if (old && ready && column_id_equal(&old->id, &ready->id)) {
		made->columns[old - object->columns] = *ready;
	} else if (old) {
		made->count = (size_t)(old - object->columns);
		for (size_t i = made->count + 1; i < object->count; i++)
			made->columns[made->count++] = object->columns[i];
	}
	return object_splice(made->columns, made->count, arena, &ret_lifted->value);
}

/* --- removing an overlay ---------------------------------------------------------------------- */

enum err overlaid_lift(const struct stamper *stamper, struct bytes key, const struct state *state,
		       struct arena *arena, struct bare_row *row)
{
	const struct object shown = row->object;
	struct object by_state = {0};
	struct visible visible;
	enum err e = key_visible(stamper, key, state, arena, &visible);

	if (!e && visible.present)
		e = object_split(visible.value, arena, &by_state);
	return e ? e : overlaid_replace(&shown, overlaid_column(&by_state), arena, row);
}

enum err overlaid_lift_write(const struct object *shown, const struct bare_row *old,
			     struct arena *arena, struct bare_row *write, bool *ret_is_on)
{
	const struct object written = write->object;
	const struct column *before = overlaid_column(shown), *after = overlaid_column(&written);

	*ret_is_on = before && after && column_id_equal(&before->id, &after->id) &&
		     bytes_equal(before->bytes, after->bytes);
	return *ret_is_on ? overlaid_replace(&written, overlaid_column(&old->object), arena, write)
			  : ERR_OK;
}

enum err overlaid_lift_row(const struct stamper *stamper, struct bytes key, struct apply_row *row,
			   struct arena *arena)
{
	struct bare_row lifted;
	struct row_meta meta;
	struct state state;
	enum err e = row_meta_decode(row->meta, arena, &meta);

	if (row->is_lost)
		return e;
	/* A row from before sync was on stays one without meta. */
	if (!e && row->live && !row->meta.size)
		return service_token_remove(stamper, row->kv.value, arena, &meta.overlaid,
					    &row->kv.value);
	if (e || !meta.overlaid || !row->live)
		return e;
	e = object_split(row->kv.value, arena, &lifted.object);
	if (!e)
		e = key_decode_split(stamper, (struct split_row){row, &lifted.object}, arena, &meta,
				     &state);
	if (!e)
		e = overlaid_lift(stamper, key, &state, arena, &lifted);
	if (e)
		return e;
	meta.overlaid = false;
	row->kv.value = lifted.value;
	e = meta_encode(&state, &(struct shown){true, lifted.value, NULL}, arena, &meta.state);
	return e ? e : row_meta_encode(&meta, arena, &row->meta);
}
