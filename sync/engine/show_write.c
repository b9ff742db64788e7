/* SPDX-License-Identifier: Apache-2.0 */
/* show_write.c - a key is shown by what is known of it, and by the rules of now. */
#include "sync/engine/gate.h"
#include "sync/engine/internal.h"
#include "sync/engine/reads.h"
#include "sync/ledger/journal.h"
#include "sync/ledger/siblings.h"
#include "sync/merge/behind.h"

/* A key on its way to be shown. */
struct showing {
	struct stamper *stamper;
	struct space_apply *apply;
	struct bytes key;
	struct apply_row row;
	struct row_meta meta;
	struct state state;
	struct visible visible;
	bool is_changed; /* clients see another version */
	struct arena arena;
};

static enum err show_row(struct showing *showing, bool present)
{
	struct key_write row = {.key = showing->key,
				.state = &showing->state,
				.shown = {.present = present},
				.lease = showing->row.kv.lease,
				.is_heard = true};
	enum err e = space_next_revision(showing->apply);

	if (present)
		row.shown.value = showing->visible.value;
	return e ? e
		 : key_write(showing->stamper, showing->apply, &row, &showing->meta,
			     &showing->arena);
}

/* Watchers must see the one object go before another of its name comes. */
static enum err show_change(struct showing *showing)
{
	struct object object = {0};
	enum err e = ERR_OK;

	showing->meta.merged = true;
	showing->meta.wildcard = false;
	showing->meta.overlaid = false;
	showing->meta.touch_count = 0;
	if (showing->row.live && showing->visible.present) {
		e = object_split(showing->row.kv.value, &showing->arena, &object);
		if (!e && !bytes_equal(object.uid, showing->visible.uid))
			e = show_row(showing, false);
	}
	return e ? e : show_row(showing, showing->visible.present);
}

static enum err write_anew(struct showing *showing)
{
	struct stamper *stamper = showing->stamper;
	const struct state nothing = {0};
	struct write write = {.old = &nothing, .value = showing->row.kv.value};
	struct row_meta meta = {.merged = true, .touches = &write.dot, .touch_count = 1};
	struct key_write row = {.key = showing->key,
				.state = &showing->state,
				.shown = {true, write.value, NULL},
				.lease = showing->row.kv.lease};
	struct key_policy policy;
	enum group group;
	enum err e = space_next_revision(showing->apply);

	write.dot = (struct dot){identity_self(stamper->identity), space_revision(showing->apply)};
	scope_policy(stamper->scope, showing->key, &policy);
	scope_has(stamper->scope, showing->key, &group);
	if (!e)
		e = stamper_stamp(stamper, showing->apply, &write.stamp);
	if (!e)
		e = state_write(&write, &policy.policy, &showing->arena, &showing->state);
	if (!e)
		e = key_write(stamper, showing->apply, &row, &meta, &showing->arena);
	if (!e)
		atomic_store(&stamper->written[group], write.dot.revision);
	return e;
}

/* What clients wrote here while a deletion waited goes with it, but into the journal. */
static enum err end_view(struct showing *showing)
{
	struct stamper *stamper = showing->stamper;
	struct actor self = identity_self(stamper->identity);
	int64_t wall_ms = ledger_wall_ms(&stamper->config);
	struct vector seen = {0};
	struct context context = {.vector = &seen};
	struct ending ending = {
		.stamper = stamper,
		.apply = showing->apply,
		.key = showing->key,
		.by = {self, 0},
		.at = wall_ms > 0 ? (hlc_stamp)wall_ms << HLC_COUNTER_BITS : 0,
		.seen = &context,
	};
	struct state view;
	struct held_record held;
	enum err e = held_record_get(stamper, showing->apply, showing->key, &held);

	if (e || held.cause == HELD_UNFIT)
		return e;
	e = held_record_view(&held, &showing->arena, &view);
	if (!e)
		e = state_add_dots(&view, &seen);
	vector_cut(&seen, &self, held.revision);
	if (!e)
		e = journal_ended(&ending, &view, &showing->state);
	vector_fini(&seen);
	return e;
}

static bool is_seen_otherwise(const struct showing *showing)
{
	const struct visible *visible = &showing->visible;
	const struct apply_row *row = &showing->row;

	return visible->present != row->live ||
	       (row->live && !bytes_equal(visible->value, row->kv.value));
}

/* What is shown stays. */
static enum err hold(struct showing *showing, const struct held_record *unfit)
{
	if (unfit->with.size)
		atomic_store(&showing->stamper->has_unread, true);
	return held_record_put(showing->stamper, showing->apply, showing->key, unfit);
}

static enum err show_state(struct showing *showing, bool asked)
{
	struct shown shown = {showing->row.live, showing->row.kv.value, NULL};
	struct siblings_change change = {
		.key = showing->key, .before = &showing->state, .after = &showing->state};
	const struct reading reading = {showing->stamper, showing->apply, showing->key,
					&showing->state, &showing->visible};
	struct key_policy policy;
	struct held_record unfit = {0};
	bool forged, keeps = false;
	enum err e = key_decode(showing->stamper, showing->row.meta, showing->row.newest_revision,
				&shown, &showing->arena, &showing->meta, &showing->state);

	scope_policy(showing->stamper->scope, showing->key, &policy);
	if (!e)
		e = state_visible(&showing->state, &policy.policy, &showing->arena,
				  &showing->visible);
	if (!e)
		e = gate_is_forged(&showing->row, &showing->visible, &showing->arena, &forged);
	if (!e && !asked)
		e = gate_keeps(showing->stamper, showing->apply, showing->key, &showing->state,
			       &keeps);
	if (keeps)
		return ERR_OK;
	if (!e)
		e = reads_check(&reading, &showing->arena, &unfit);
	if (e || forged || (asked && unfit.why.size))
		return e || !asked ? e : ERR_MALFORMED;
	showing->is_changed = is_seen_otherwise(showing);
	if (!asked && showing->is_changed && !unfit.why.size)
		gate_refuse(showing->stamper, showing->key, &showing->state, &unfit);
	if (unfit.why.size) {
		e = showing->is_changed ? hold(showing, &unfit) : ERR_OK;
		showing->is_changed = false;
		return e;
	}
	if (showing->is_changed)
		e = show_change(showing);
	if (!e && asked)
		e = end_view(showing);
	if (!e)
		e = held_record_drop(showing->stamper, showing->apply, showing->key);
	return e ? e : siblings_note(showing->stamper, showing->apply, &change, &showing->arena);
}

enum err show_key(struct engine *engine, struct space_apply *apply, struct bytes key, bool asked)
{
	struct showing showing = {.stamper = engine->stamper, .apply = apply, .key = key};
	enum err e = space_get(apply, key, &showing.row);

	arena_init(&showing.arena, KEY_ARENA_BYTES);
	if (!e && !asked && showing.row.live &&
	    stamper_begins(engine->stamper, key, showing.row.meta))
		e = write_anew(&showing);
	else if (!e)
		e = show_state(&showing, asked);
	if (!e && showing.is_changed && showing.visible.deletion_due)
		e = complete_note_shown(engine, apply, key, &showing.state, &showing.arena);
	if (!e && asked)
		breaker_reset(&engine->breaker, breaker_folder_of(key));
	arena_fini(&showing.arena);
	return e;
}
