/* SPDX-License-Identifier: Apache-2.0 */
/* show_write.c - makes a key's effective value visible to clients, according to its state and the
 * current rules. */
#include "sync/core/engine/apply/oversize.h"
#include "sync/core/engine/gate/dependent.h"
#include "sync/core/engine/gate/gate.h"
#include "sync/core/engine/gate/ignore.h"
#include "sync/core/engine/gate/limit.h"
#include "sync/core/engine/gate/reads.h"
#include "sync/core/engine/internal.h"
#include "sync/core/engine/recovery/lost_hold.h"
#include "sync/core/engine/trial/trial_gate.h"
#include "sync/core/ledger/former_owners.h"
#include "sync/core/ledger/journal.h"
#include "sync/core/ledger/service_token.h"
#include "sync/core/ledger/siblings.h"
#include "sync/core/merge/behind.h"

static enum err show_change(struct open_key *open, const struct visible *visible)
{
	bool is_other = false;
	enum err e = former_owners_note(open->stamper, open->apply, key_shown(&open->row),
					visible_shown(visible), &open->arena);

	open->meta.wildcard = false;
	if (!e && visible->present)
		e = key_has_other_uid(&open->row, visible->uid, &open->arena, &is_other);
	if (!e && is_other)
		e = key_rewrite(open, (struct shown){.present = false}, true);
	return e ? e : key_rewrite(open, visible_shown(visible), true);
}

static enum err stamp_as_new(struct open_key *open)
{
	struct stamper *stamper = open->stamper;
	const struct state nothing = {0};
	struct write write = {.old = &nothing, .value = open->row.kv.value};
	struct row_meta meta = {.merged = true, .touches = &write.dot, .touch_count = 1};
	struct key_write row = {open->key,	    &open->state, key_shown(&open->row),
				open->row.kv.lease, false,	  &open->row};
	struct key_policy policy;
	enum group group;
	struct sibling own;
	enum err e = key_begin_own_write(stamper, open->apply, &own);

	write.dot = own.dot;
	write.stamp = own.stamp;
	scope_policy(stamper->scope, open->key, &policy);
	scope_has(stamper->scope, open->key, &group);
	if (!e)
		e = service_token_remove(stamper, write.value, &open->arena, &meta.overlaid,
					 &write.value);
	if (!e)
		e = state_write(&write, &policy.policy, &open->arena, &open->state);
	if (!e)
		e = key_write(stamper, open->apply, &row, &meta, &open->arena);
	if (!e)
		atomic_store(&stamper->written[group], write.dot.revision);
	return e;
}

/* A new incarnation may have begun while the change was held. */
static void cut_own_writes(const struct identity *identity, int64_t last, struct vector *vector)
{
	for (size_t i = 0; i < identity->count; i++) {
		const struct incarnation *of = &identity->incarnations[i];

		vector_cut(vector, &(struct actor){of->site, of->number}, last);
	}
}

/* Writes that local clients made while a deletion was pending are deleted with the object, and are
 * kept in the journal.  That also holds for a deletion that only sets the deletionTimestamp. */
static enum err end_view(struct open_key *open)
{
	struct stamper *stamper = open->stamper;
	struct actor self = identity_self(stamper->identity);
	struct vector seen = {0};
	struct context context = {.vector = &seen};
	struct ending ending = {
		.stamper = stamper,
		.apply = open->apply,
		.key = open->key,
		.by = {self, 0},
		.seen = &context,
	};
	struct state view;
	struct held_record held;
	enum err e = held_record_get(stamper, open->apply, open->key, &held);

	if (e || held.cause == HELD_UNFIT)
		return e;
	e = held_record_view(&held, &open->arena, &view);
	if (!e)
		e = state_add_dots(&view, &seen);
	cut_own_writes(stamper->identity, held.revision, &seen);
	if (!e)
		e = journal_ended(&ending, &view, &open->state);
	if (!e)
		e = journal_terminated(&ending, &view, &open->state);
	vector_fini(&seen);
	return e;
}

static enum err apply_state(struct engine *engine, struct open_key *open,
			    const struct visible *visible, bool asked)
{
	struct siblings_change change = {
		.key = open->key, .before = &open->state, .after = &open->state};
	bool is_changed = !shown_equal(visible_shown(visible), key_shown(&open->row));
	enum err e = is_changed ? show_change(open, visible) : ERR_OK;

	if (!e && asked)
		e = end_view(open);
	if (!e)
		e = held_record_drop(open->stamper, open->apply, open->key);
	if (!e)
		e = siblings_note(open->stamper, open->apply, &change, &open->arena);
	if (!e && is_changed && visible->deletion_due)
		e = complete_note_shown(engine, open);
	return e;
}

/* Holds the change if `held` has a reason, or gets one because the change needs a trial or has
 * prerequisites. */
static enum err hold_change(struct engine *engine, struct open_key *open,
			    const struct visible *visible, struct held_record *held)
{
	struct checked_change change = {.key = open->key,
					.before = key_shown(&open->row),
					.after = visible_shown(visible),
					.keeps_all = true};
	struct held_record record;
	enum err e = held_record_get(open->stamper, open->apply, open->key, &record);

	/* Approving a dependent change overrides the prerequisites that are no longer held. */
	if (!e && !dependent_is_held(&record))
		change.prerequisites = record.prerequisites;
	if (!e && !held->why.size)
		e = trial_check_shown(engine, open, visible, &record, &held->why);
	if (!e)
		e = dependent_check(engine, &change, &open->arena, held);
	if (e || !held->why.size)
		return e;
	if (!dependent_is_held(held) && !trial_is_reason(held->why))
		return held_record_put(open->stamper, open->apply, open->key, held);
	record.cause = record.cause == HELD_UNFIT ? HELD_UNFIT : HELD_AFTER_CUT;
	record.why = held->why;
	record.with = bytes_of(NULL, 0);
	record.prerequisites = held->prerequisites;
	return held_record_put(open->stamper, open->apply, open->key, &record);
}

/* The change becomes unfit, so that its hold ends when it is readable. */
static enum err hold_unreadable(struct open_key *open, const struct held_record *unfit)
{
	struct held_record former;
	enum err e = held_record_get(open->stamper, open->apply, open->key, &former);

	if (e || bytes_equal(former.why, unfit->why))
		return e;
	e = end_view(open);
	return e ? e : held_record_put(open->stamper, open->apply, open->key, unfit);
}

/* An approval overrules only a doubt that the operator could see as the reason of the hold. */
static enum err check_readable(struct engine *engine, struct open_key *open,
			       const struct reading *reading, bool asked, struct held_record *unfit)
{
	struct held_record former = {0};
	enum err e =
		asked ? held_record_get(open->stamper, open->apply, open->key, &former) : ERR_OK;

	if (reads_is_doubt(former.why))
		reads_overrule(engine, reading->visible->value);
	if (!e)
		e = reads_check(engine, reading, &open->row, &open->arena, unfit);
	if (e || !asked || !unfit->why.size)
		return e;
	e = hold_unreadable(open, unfit);
	return e ? e : ERR_MALFORMED;
}

enum err show_hold_unreadable(struct engine *engine, struct open_key *open, bool *ret_is_held)
{
	struct visible visible;
	const struct reading reading = {open->stamper, open->apply, open->key, &open->state,
					&visible};
	struct held_record unfit = {0};
	enum err e = key_read_state(open, NULL);

	if (!e)
		e = key_visible(open->stamper, open->key, &open->state, &open->arena, &visible);
	if (!e)
		e = reads_check(engine, &reading, &open->row, &open->arena, &unfit);
	*ret_is_held = unfit.why.size;
	return e || !unfit.why.size ? e : hold_unreadable(open, &unfit);
}

static enum err show(struct engine *engine, struct open_key *open, bool asked, bool is_released)
{
	struct visible visible;
	const struct reading reading = {open->stamper, open->apply, open->key, &open->state,
					&visible};
	struct held_record unfit = {0};
	bool forged, is_changed, keeps = false, has_token = false;
	enum err e;

	if (!asked && open->row.live && stamper_begins(open->stamper, open->key, open->row.meta))
		return stamp_as_new(open);
	e = key_read_state(open, NULL);
	if (!e && open->row.is_lost && open->meta.state.size && !open->state.count)
		return is_released ? ERR_OK : ERR_MALFORMED;
	if (!e)
		e = key_visible(open->stamper, open->key, &open->state, &open->arena, &visible);
	if (!e)
		e = service_token_carry(&open->row, &open->meta, &open->arena, &visible,
					&has_token);
	if (!e)
		e = gate_is_forged(&open->row, &visible, &open->arena, &forged);
	if (!e && !asked && engine->recovery.may_lack_holds)
		e = lost_hold_restore(open, &visible);
	if (!e && !asked)
		e = gate_keeps(open, &keeps);
	if (keeps)
		return e ? e : ignore_held(open, &visible);
	if (e || forged)
		return e || !asked ? e : ERR_MALFORMED;
	is_changed = !shown_equal(visible_shown(&visible), key_shown(&open->row));
	if (!asked && is_changed && !unfit.why.size)
		unfit.why = ignore_reconciled(open->stamper, open->key, &open->row, &open->state,
					      &visible);
	if (!asked && is_changed && !unfit.why.size)
		e = limit_check(&reading, &open->row, false, &open->arena, &unfit.why);
	if (!asked && is_changed && !unfit.why.size)
		gate_refuse(open, &unfit);
	if (!asked && is_changed && !unfit.why.size && engine->running->was_too_large)
		unfit.why = OVERSIZE_WHY;
	if (!e && !unfit.why.size)
		e = check_readable(engine, open, &reading, asked, &unfit);
	if (!e && is_changed && !is_released)
		e = hold_change(engine, open, &visible, &unfit);
	if (e || unfit.why.size) /* clients keep seeing the old value */
		return e;
	open->meta.overlaid = has_token;
	return apply_state(engine, open, &visible, asked);
}

enum err show_key(struct engine *engine, struct open_key *open, bool asked)
{
	enum err e = show(engine, open, asked, false);

	if (!e && asked)
		e = breaker_reset(&engine->breaker, open->apply, breaker_folder_of(open->key));
	return e;
}

enum err show_dependent(struct engine *engine, struct open_key *open)
{
	return show(engine, open, true, true);
}

enum err show_reviewed(struct engine *engine, struct open_key *open)
{
	return show(engine, open, true, false);
}
