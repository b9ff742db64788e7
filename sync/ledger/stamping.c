/* SPDX-License-Identifier: Apache-2.0 */
/* stamping.c - the store's hook: the meta of what a client writes. */
#include "sync/ledger/held_record.h"
#include "sync/ledger/journal.h"
#include "sync/ledger/key.h"
#include "sync/ledger/mistakes.h"
#include "sync/ledger/siblings.h"
#include "sync/merge/behind.h"

const struct rule *stamper_rule(const struct stamper *stamper, struct bytes key)
{
	uint8_t room[SPACE_NAME_BYTES];

	if (!stamper->has_identity || !space_holds(&stamper->space, key))
		return NULL;
	return scope_rule(stamper->scope, space_inside(&stamper->space, key, room));
}

/* One write on its way; both values are split once, which is most of the work. */
struct stamping {
	struct stamper *stamper;
	struct space_apply *apply;
	const struct stamp_row *row;
	const struct write_closes *closes;
	struct key_policy policy;
	hlc_stamp stamp;
	struct object old_object;
	struct object object;
	struct row_meta old_meta;
	struct state old; /* as the client sees it */
	struct state new;
	/* Where something waits for a person the client sees less than is known (held_record.h). */
	struct held_record held;
	struct state known;
	/* What was shown and what is written, as the state knows it: without an overlay. */
	struct bare_row seen;
	struct bare_row written;
	bool is_overlaid; /* still */
	bool was_there;	  /* for others, too */
};

static enum err split_values(struct stamping *stamping)
{
	const struct stamp_row *row = stamping->row;
	struct arena *arena = &stamping->stamper->arena;
	enum err e = ERR_OK;

	if (row->old_present)
		e = object_split(row->old_value, arena, &stamping->old_object);
	if (!e && !row->tombstone)
		e = object_split_next(&stamping->old_object, row->value, arena, &stamping->object);
	return e;
}

static enum err old_state(struct stamping *stamping)
{
	const struct stamp_row *row = stamping->row;
	struct apply_row old = {
		.live = row->old_present, .meta = row->old_meta, .kv.value = row->old_value};
	struct apply_row found = {.newest_revision = 0};
	enum err e = ERR_OK;

	stamping->was_there =
		row->old_present && !stamper_begins(stamping->stamper, row->key, row->old_meta);
	if (!stamping->was_there && !row->old_meta.size)
		return ERR_OK;
	if (!row->old_meta.size)
		e = space_get(stamping->apply, row->key, &found);
	old.newest_revision = found.newest_revision;
	return e ? e
		 : key_decode(stamping->stamper, &old, &stamping->old_object,
			      &stamping->stamper->arena, &stamping->old_meta, &stamping->old);
}

/* A person who decides has seen all. */
static enum err find_view(struct stamping *stamping)
{
	struct stamper *stamper = stamping->stamper;
	enum err e = held_record_get(stamper, stamping->apply, stamping->row->key, &stamping->held);

	stamping->known = stamping->old;
	if (e || stamping->held.cause == HELD_UNFIT || stamping->closes ||
	    mistake(&stamper->config, MISTAKE_SEES_ALL)) {
		stamping->held.cause = HELD_UNFIT;
		return e;
	}
	return held_record_view(&stamping->held, &stamper->arena, &stamping->old);
}

static enum err lift_overlay(struct stamping *stamping)
{
	struct stamper *stamper = stamping->stamper;
	const struct stamp_row *row = stamping->row;
	enum err e;

	stamping->seen = (struct bare_row){row->old_value, stamping->old_object};
	stamping->written = (struct bare_row){row->value, stamping->object};
	if (!row->old_present || !stamping->old_meta.overlaid)
		return ERR_OK;
	e = overlaid_lift(stamper, row->key, &stamping->old, &stamping->old_object, &stamper->arena,
			  &stamping->seen);
	if (e || row->tombstone)
		return e;
	return overlaid_lift_write(&stamping->old_object, &stamping->object, &stamping->seen,
				   &stamper->arena, &stamping->is_overlaid, &stamping->written);
}

/* The write goes into the client's view, and from there into what is known. */
static enum err write_behind(struct stamping *stamping, const struct policy *policy)
{
	struct stamper *stamper = stamping->stamper;
	const struct stamp_row *row = stamping->row;
	struct behind behind = {&stamping->known, &stamping->old, &stamping->new};
	struct state known;
	struct visible visible;
	enum err e = held_record_set_view(&stamping->held, &stamping->new, &stamper->arena);

	if (!e)
		e = state_write_behind(&behind, &stamper->arena, &known);
	if (!e)
		e = state_visible(&known, policy, &stamper->arena, &visible);
	if (e)
		return e;
	stamping->new = known;
	if (visible.present == !row->tombstone &&
	    (row->tombstone || bytes_equal(visible.value, stamping->written.value)))
		return held_record_drop(stamper, stamping->apply, row->key);
	return held_record_put(stamper, stamping->apply, row->key, &stamping->held);
}

static enum err write_state(struct stamping *stamping)
{
	struct stamper *stamper = stamping->stamper;
	const struct stamp_row *row = stamping->row;
	const struct policy *policy = &stamping->policy.policy;
	struct write write = {
		.old = &stamping->old,
		.old_value = stamping->seen.value,
		.old_present = stamping->was_there,
		.was_hidden = row->was_hidden,
		.value = stamping->written.value,
		.deleted = row->tombstone,
		.old_object = &stamping->seen.object,
		.object = &stamping->written.object,
		.closes = stamping->closes,
		.dot = {identity_self(stamper->identity), row->revision},
		.stamp = stamping->stamp,
	};
	struct siblings_change change = {
		.key = row->key, .before = &stamping->known, .after = &stamping->new};
	enum err e = state_write(&write, policy, &stamper->arena, &stamping->new);

	if (!e)
		e = stamping->held.cause == HELD_UNFIT
			    ? held_record_drop(stamper, stamping->apply, row->key)
			    : write_behind(stamping, policy);
	/* A write that ends an object also ends the changes to it that wait for approval. */
	write.old = &stamping->known;
	if (!e)
		e = journal_closed(stamper, stamping->apply, &write, row->key, &stamping->new);
	if (!e)
		e = siblings_note(stamper, stamping->apply, &change, &stamper->arena);
	return e;
}

/* Nearly every write is of a key of which nothing is known but who wrote what is shown: then its
 * meta follows from the old one, and there is nothing to note beside.  No bytes: the long way. */
static enum err write_meta(struct stamping *stamping, struct bytes *ret_meta)
{
	struct stamper *stamper = stamping->stamper;
	const struct stamp_row *row = stamping->row;
	struct row_meta old, meta;
	struct write write = {
		.old_present = row->old_present,
		.deleted = row->tombstone,
		.old_object = &stamping->old_object,
		.object = &stamping->object,
		.closes = stamping->closes,
		.dot = {identity_self(stamper->identity), row->revision},
		.stamp = stamping->stamp,
	};
	enum err e = row_meta_decode(row->old_meta, &stamper->arena, &old);

	*ret_meta = bytes_of(NULL, 0);
	if (e || !old.state.size || old.overlaid || stamper->has_held || row->was_hidden)
		return e;
	meta = (struct row_meta){.claims = old.claims, .claim_count = old.claim_count};
	e = meta_write(&write, &stamping->policy.policy, old.state, &stamper->arena, &meta.state);
	if (e || !meta.state.size)
		return e;
	return stamper_row(stamper, &meta, row->revision, row->key, row->value, &stamper->arena,
			   ret_meta);
}

static enum err encode_row(struct stamping *stamping, struct bytes *ret_meta)
{
	const struct stamp_row *row = stamping->row;
	struct arena *arena = &stamping->stamper->arena;
	struct shown shown = {!row->tombstone, row->value, &stamping->object};
	struct row_meta meta = {
		.overlaid = stamping->is_overlaid,
		.claims = stamping->old_meta.claims,
		.claim_count = stamping->old_meta.claim_count,
	};
	enum err e = meta_encode(&stamping->new, &shown, arena, &meta.state);

	return e ? e
		 : stamper_row(stamping->stamper, &meta, row->revision, row->key, row->value, arena,
			       ret_meta);
}

enum err stamper_decide(struct stamper *stamper, struct space_apply *apply,
			const struct stamp_row *row, const struct write_closes *closes,
			struct bytes *ret_meta)
{
	struct stamping stamping = {
		.stamper = stamper, .apply = apply, .row = row, .closes = closes};
	enum err e;

	arena_reset(&stamper->arena);
	scope_rule_policy(stamper->scope, row->key, row->rule, &stamping.policy);
	atomic_store(&stamper->written[stamping.policy.subject.rule->group], row->revision);
	e = stamper_reserve(stamper, row->revision);
	if (!e)
		e = stamper_stamp(stamper, apply, &stamping.stamp);
	if (!e)
		e = split_values(&stamping);
	if (!e)
		e = write_meta(&stamping, ret_meta);
	if (e || ret_meta->size)
		return e;
	e = old_state(&stamping);
	if (!e)
		e = find_view(&stamping);
	if (!e)
		e = lift_overlay(&stamping);
	if (!e)
		e = write_state(&stamping);
	return e ? e : encode_row(&stamping, ret_meta);
}

enum err stamper_write(struct stamper *stamper, struct apply *store, const struct stamp_row *row,
		       struct bytes *ret_meta)
{
	struct space_apply apply = {&stamper->space, store};
	struct stamp_row inside = *row;
	uint8_t room[SPACE_NAME_BYTES];

	inside.key = space_inside(&stamper->space, row->key, room);
	return row->repeats ? stamper_repeat(stamper, &apply, &inside, ret_meta)
			    : stamper_decide(stamper, &apply, &inside, NULL, ret_meta);
}

static const void *in_scope(void *context, struct bytes key)
{
	return stamper_rule(context, key);
}

static enum err stamp(void *context, struct apply *apply, const struct stamp_row *row,
		      struct bytes *ret_meta)
{
	return stamper_write(context, apply, row, ret_meta);
}

struct store_stamp stamper_hook(struct stamper *stamper)
{
	return (struct store_stamp){.in_scope = in_scope, .stamp = stamp, .context = stamper};
}
