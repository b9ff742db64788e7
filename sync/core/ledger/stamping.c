/* SPDX-License-Identifier: Apache-2.0 */
/* stamping.c - the store's stamping hook, which computes the sync metadata of each client write. */
#include "shim/base/prefetch.h"
#include "sync/core/ledger/combination.h"
#include "sync/core/ledger/deleted_namespaces.h"
#include "sync/core/ledger/former_owners.h"
#include "sync/core/ledger/held_record.h"
#include "sync/core/ledger/journal.h"
#include "sync/core/ledger/key.h"
#include "sync/core/ledger/lost_edits.h"
#include "sync/core/ledger/mismatch_record.h"
#include "sync/core/ledger/mistakes.h"
#include "sync/core/ledger/row_meta.h"
#include "sync/core/ledger/service_token.h"
#include "sync/core/ledger/siblings.h"
#include "sync/core/ledger/twin_writes.h"
#include "sync/core/ledger/unacked.h"
#include "sync/core/ledger/unsendable.h"
#include "sync/core/ledger/withdrawn.h"
#include "sync/core/merge/behind.h"
#include "sync/core/merge/choice.h"
#include "sync/core/merge/shed.h"

#include <assert.h>

const struct rule *stamper_rule(const struct stamper *stamper, struct bytes key)
{
	uint8_t room[SPACE_NAME_BYTES];
	const struct rule *rule;

	if (!stamper->has_identity || !space_holds(&stamper->space, key))
		return NULL;
	key = space_inside(&stamper->space, key, room);
	rule = scope_rule(stamper->scope, key);
	return rule ? rule : twin_writes_rule(stamper, key);
}

/* The state of stamping one write.  Splitting a value into fields is most of the work, so the old
 * and the new value are each split once. */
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
	struct state old; /* the key's state as the client sees it */
	struct state new;
	/* If a change to the key is pending approval, the client sees only part of the full state
	 * in `known` (held_record.h). */
	struct held_record held;
	struct state known;
	/* The previous value and the written value, both without an overlay. */
	struct bare_row seen;
	struct bare_row written;
	bool is_overlaid;		      /* the overlay remains after this write */
	bool was_there;			      /* the key existed, and peers could know it */
	struct combination_write combination; /* It has a ticket only for such a write. */
};

/* Another core wrote the new value, and splitting begins at both of its ends. */
static void prefetch_ends(struct bytes value)
{
	prefetch_bytes(value.data, value.size);
	if (value.size > PREFETCH_BYTES_MAX)
		prefetch_bytes(value.data + value.size - PREFETCH_BYTES_MAX, PREFETCH_BYTES_MAX);
}

static enum err split_values(struct stamping *stamping)
{
	const struct stamp_row *row = stamping->row;
	struct arena *arena = &stamping->stamper->arena;
	enum err e = ERR_OK;

	prefetch_ends(row->value);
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
		 : key_decode_split(stamping->stamper,
				    (struct split_row){&old, &stamping->old_object},
				    &stamping->stamper->arena, &stamping->old_meta, &stamping->old);
}

/* Reduces stamping->old to the client's view.  An operator's decision applies to the full state. */
static enum err find_view(struct stamping *stamping)
{
	struct stamper *stamper = stamping->stamper;
	enum err e = held_record_get(stamper, stamping->apply, stamping->row->key, &stamping->held);

	stamping->known = stamping->old;
	/* The peer may lack the old birth or some of its fields, so the write is a new birth. */
	if (mismatch_of(&stamping->held))
		stamping->policy.policy.update_wins = true;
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
	e = overlaid_lift(stamper, row->key, &stamping->old, &stamper->arena, &stamping->seen);
	if (e || row->tombstone)
		return e;
	return overlaid_lift_write(&stamping->old_object, &stamping->seen, &stamper->arena,
				   &stamping->written, &stamping->is_overlaid);
}

static enum err keep_token(struct stamping *stamping)
{
	if (!service_token_is_kept(stamping->stamper, &stamping->object))
		return ERR_OK;
	stamping->is_overlaid = true;
	return overlaid_replace(&stamping->object, NULL, &stamping->stamper->arena,
				&stamping->written);
}

/* Handles a write to a key with a pending change: stores the client's new view, and merges the
 * write into the full state. */
static enum err write_behind(struct stamping *stamping, const struct policy *policy)
{
	struct stamper *stamper = stamping->stamper;
	const struct stamp_row *row = stamping->row;
	struct behind behind = {&stamping->known, &stamping->old, &stamping->new};
	struct state known;
	struct visible visible;
	enum err e = held_record_set_view(&stamping->held, &stamping->new, &stamper->arena);

	assert(!stamping->closes); /* A decision applies to the full state. */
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

static bool ends_hidden_version(const struct stamping *stamping)
{
	return stamping->held.cause == HELD_UNFIT &&
	       (stamping->held.why.size ||
		(stamping->policy.policy.atomic && !state_is_settled(&stamping->known)));
}

static struct spec_write spec_write_of(const struct stamping *stamping)
{
	return (struct spec_write){
		.row = stamping->row,
		.subject = &stamping->policy.subject,
		.objects = {&stamping->old_object, &stamping->object},
		.states = {&stamping->old, &stamping->new},
		.is_behind = stamping->held.why.size,
		.awaits_combination = combination_is_held(&stamping->held),
	};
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
		.peer_has = atomic_load(&stamper->peer_has),
	};
	struct siblings_change change = {
		.key = row->key, .before = &stamping->known, .after = &stamping->new};
	const struct spec_write spec_write = spec_write_of(stamping);
	enum err e = state_write(&write, policy, &stamper->arena, &stamping->new);

	if (!e)
		e = stamping->held.cause == HELD_UNFIT
			    ? held_record_drop(stamper, stamping->apply, row->key)
			    : write_behind(stamping, policy);
	if (!e && ends_hidden_version(stamping))
		e = withdrawn_note(stamper, stamping->apply, row, &stamping->known);
	/* A write that ends an object also ends the changes to it that wait for approval. */
	write.old = &stamping->known;
	if (!e)
		e = journal_closed(stamper, stamping->apply, &write, row->key, &stamping->new);
	if (!e && stamping->held.why.size)
		e = journal_held_removals(stamper, stamping->apply, &write, row->key,
					  &stamping->new);
	if (!e)
		e = siblings_note(stamper, stamping->apply, &change, &stamper->arena);
	return e ? e : spec_base_note_write(stamper, stamping->apply, &spec_write);
}

static bool lacks_a_column(const struct object *object, const struct object *of)
{
	size_t found = 0;

	for (size_t i = 0; i < object->count && found < of->count; i++)
		found += column_id_equal(&object->columns[i].id, &of->columns[found].id);
	return found < of->count;
}

/* Records for a repair what the write removes (row_meta.h).  Under update-wins, each earlier write
 * was a birth, so a deletion cannot list them all. */
static enum err list_removed(struct stamping *stamping, struct row_meta *meta)
{
	const struct stamp_row *row = stamping->row;
	bool update_wins = stamping->policy.policy.update_wins;
	size_t count = row->tombstone
			       ? (update_wins ? 0 : stamping->old.count)
			       : row->old_present &&
					 (update_wins ||
					  lacks_a_column(&stamping->object, &stamping->old_object));

	if (!count)
		return ERR_OK;
	meta->touches = arena_calloc(&stamping->stamper->arena, count, sizeof(*meta->touches));
	if (!meta->touches)
		return fault(ERR_NOMEM, "%zu removed births", count);
	for (; meta->touch_count < count; meta->touch_count++)
		meta->touches[meta->touch_count] =
			row->tombstone ? stamping->old.births[meta->touch_count].dot
				       : (struct dot){identity_self(stamping->stamper->identity),
						      row->revision};
	return ERR_OK;
}

static enum err finish_row(struct stamping *stamping, struct row_meta *meta, struct bytes *ret_meta)
{
	const struct stamp_row *row = stamping->row;
	enum err e = list_removed(stamping, meta);

	return e ? e
		 : stamper_row(stamping->stamper, meta, row->revision, row->key, row->value,
			       &stamping->stamper->arena, ret_meta);
}

/* The fast path.  Most keys have no conflicting versions and no pending change.  The new metadata
 * then follows from the old, and no other record changes.  An empty result selects the general
 * path. */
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
	const struct spec_write spec_write = spec_write_of(stamping);
	enum err e = row_meta_decode(row->old_meta, &stamper->arena, &old);

	*ret_meta = bytes_of(NULL, 0);
	if (e || !old.state.size || old.overlaid || stamper->has_held || row->was_hidden ||
	    service_token_is_kept(stamper, &stamping->object) ||
	    spec_base_is_changed(stamper, &spec_write))
		return e;
	meta = (struct row_meta){.claims = old.claims};
	e = meta_write(&write, &stamping->policy.policy, old.state, &stamper->arena, &meta.state);
	return e || !meta.state.size ? e : finish_row(stamping, &meta, ret_meta);
}

static enum err encode_row(struct stamping *stamping, struct bytes *ret_meta)
{
	const struct stamp_row *row = stamping->row;
	struct arena *arena = &stamping->stamper->arena;
	struct shown shown = {!row->tombstone, row->value, &stamping->object};
	struct row_meta meta = {
		.overlaid = stamping->is_overlaid,
		.claims = stamping->old_meta.claims,
	};
	enum err e = meta_encode(&stamping->new, &shown, arena, &meta.state);

	return e ? e : finish_row(stamping, &meta, ret_meta);
}

/* A write of another UID ends an object too.  A hub on etcd sees a delete and a later create as
 * such a write if no hub served the twin in between. */
static enum err note_unacked(const struct stamping *stamping)
{
	const struct ledger_config *config = &stamping->stamper->config;
	const struct stamp_row *row = stamping->row;
	bool ends = row->tombstone || (row->old_present && !bytes_equal(stamping->old_object.uid,
									stamping->object.uid));

	if (!ends || !config->is_hub || !config->space.size ||
	    stamping->policy.subject.rule->group != GROUP_CORE)
		return ERR_OK;
	return unacked_put(stamping->apply, row->key, row->revision);
}

static enum err note_former_owners(const struct stamping *stamping)
{
	const struct stamp_row *row = stamping->row;
	struct shown before = {row->old_present, row->old_value, &stamping->old_object};
	struct shown after = {!row->tombstone, row->value, &stamping->object};

	return former_owners_note(stamping->stamper, stamping->apply, before, after,
				  &stamping->stamper->arena);
}

static bool is_unsendable(const struct stamping *stamping)
{
	return stamping->stamper->config.is_hub && stamping->row->value.size > ROW_BYTES_MAX;
}

/* The row's meta has all values of the previous state, because clients no longer see them. */
static enum err set_aside(struct stamping *stamping, struct bytes *ret_meta)
{
	const struct held_record held = {.cause = HELD_UNFIT, .why = UNSENDABLE_WHY};
	enum err e = held_record_put(stamping->stamper, stamping->apply, stamping->row->key, &held);

	assert(stamping->stamper->config.is_hub); /* A site refuses such a write. */
	stamping->new = stamping->old;
	return e ? e : encode_row(stamping, ret_meta);
}

static struct bytes find_ticket(const struct stamping *stamping)
{
	const struct stamp_row *row = stamping->row;

	if (stamping->stamper->config.is_hub || !row->stored_value || !row->old_present)
		return bytes_of(NULL, 0);
	return combination_ticket_of(&stamping->old_object, &stamping->object);
}

static enum err accept_combination(struct stamping *stamping)
{
	struct combination_write *write = &stamping->combination;
	enum err e;

	*write = (struct combination_write){*stamping->row,    &stamping->policy.policy,
					    &stamping->object, write->ticket,
					    stamping->stamp,   stamping->old};
	e = combination_accept(stamping->stamper, stamping->apply, write);
	if (e)
		return e;
	stamping->row = &write->row;
	stamping->old = write->state;
	*write->row.stored_value = write->row.value;
	return split_values(stamping);
}

/* Handles any write, with the key's whole state. */
static enum err write_general(struct stamping *stamping, struct bytes *ret_meta)
{
	enum err e = old_state(stamping);

	if (!e && is_unsendable(stamping) && state_weight(&stamping->old) <= STATE_WEIGHT_MAX)
		return set_aside(stamping, ret_meta);
	if (!e && stamping->combination.ticket.size)
		e = accept_combination(stamping);
	if (!e)
		e = find_view(stamping);
	if (!e)
		e = lift_overlay(stamping);
	if (!e)
		e = keep_token(stamping);
	if (!e)
		e = write_state(stamping);
	return e ? e : encode_row(stamping, ret_meta);
}

enum err stamper_decide(struct stamper *stamper, struct space_apply *apply,
			const struct stamp_row *row, const struct write_closes *closes,
			struct bytes *ret_meta)
{
	struct stamping stamping = {
		.stamper = stamper, .apply = apply, .row = row, .closes = closes};
	enum err e;

	/* The dot of a write is the revision of its row. */
	assert(row->revision == space_revision(apply));
	arena_reset(&stamper->arena);
	scope_rule_policy(stamper->scope, row->key, row->rule, &stamping.policy);
	if (atomic_load(&stamper->peer_merges_nodes)) {
		stamping.policy.policy.update_wins &= !stamping.policy.subject.rule->may_delete_win;
		stamping.policy.policy.keeps_entries = true;
	}
	atomic_store(&stamper->written[stamping.policy.subject.rule->group], row->revision);
	e = stamper_reserve(stamper, row->revision);
	if (!e)
		e = stamper_stamp(stamper, apply, &stamping.stamp);
	if (!e)
		e = split_values(&stamping);
	if (!e)
		e = note_unacked(&stamping);
	if (!e)
		e = note_former_owners(&stamping);
	if (!e && !closes)
		e = lost_edits_note_client(stamper, apply, row);
	if (!e && row->tombstone)
		e = deleted_namespaces_note(stamper, apply, &stamping.policy.subject.key);
	if (!e && row->tombstone && row->old_present)
		e = deleted_note(stamper, apply, row->key, row->old_value, true);
	*ret_meta = bytes_of(NULL, 0);
	stamping.combination.ticket = find_ticket(&stamping);
	if (!e && !is_unsendable(&stamping) && !stamping.combination.ticket.size)
		e = write_meta(&stamping, ret_meta);
	return e || ret_meta->size ? e : write_general(&stamping, ret_meta);
}

enum err stamper_write(struct stamper *stamper, struct apply *store, const struct stamp_row *row,
		       struct bytes *ret_meta)
{
	struct space_apply apply = {&stamper->space, store};
	struct stamp_row inside = *row;
	const struct rule *rule = row->rule;
	uint8_t room[SPACE_NAME_BYTES];
	enum err e;

	inside.key = space_inside(&stamper->space, row->key, room);
	*ret_meta = bytes_of(NULL, 0);
	e = twin_writes_note(stamper, &apply, &inside);
	if (e || rule->flow == FLOW_NEVER)
		return e;
	if (row->repeats)
		return stamper_repeat(stamper, &apply, &inside, ret_meta);
	e = stamper_decide(stamper, &apply, &inside, NULL, ret_meta);
	/* No peer could receive the row, and all later writes would wait behind it.  */
	if (!e && !stamper->config.is_hub && row->value.size + ret_meta->size > ROW_BYTES_MAX)
		return ERR_REQUEST_TOO_LARGE;
	return e;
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
	return (struct store_stamp){.in_scope = in_scope,
				    .stamp = stamp,
				    .context = stamper,
				    .is_spent = row_meta_is_spent};
}
