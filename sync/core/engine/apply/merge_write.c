/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/apply/merge.h"

#include "sync/core/engine/apply/merge_mistakes.h"
#include "sync/core/engine/apply/overflow.h"
#include "sync/core/engine/apply/spec_merge.h"
#include "sync/core/engine/gate/ignore.h"
#include "sync/core/engine/incarnation/resent.h"
#include "sync/core/engine/recovery/lost_value.h"
#include "sync/core/engine/recovery/recovery.h"
#include "sync/core/engine/recovery/returned_writes.h"
#include "sync/core/engine/resync/cover.h"
#include "sync/core/engine/resync/mismatch.h"
#include "sync/core/engine/resync/readmit.h"
#include "sync/core/ledger/combination.h"
#include "sync/core/ledger/journal.h"
#include "sync/core/ledger/key.h"
#include "sync/core/ledger/lost_edits.h"
#include "sync/core/ledger/service_token.h"
#include "sync/core/ledger/siblings.h"

/* One key on its way through. */
struct one {
	struct merge *merge;
	const struct entry *entry;
	struct apply_row row;
	struct row_meta old_meta;
	struct state old;
	struct state theirs;
	struct bytes value; /* of the entry, whole */
	struct state merged;
	struct context here; /* what this site has taken in of the key */
	struct context there;
	struct vector claimed;	   /* replaces this site's vector unless it is empty (claims.h) */
	struct vector proven;	   /* replaces this site's vector if is_recovered */
	struct vector narrowed[2]; /* replace the two vectors for a returned write */
	bool is_recovered;
	bool is_skipped;     /* The key keeps its placeholder, or is a mismatch. */
	struct dot *unknown; /* touches that this site had not heard of */
	size_t unknown_count;
	bool has_own_write; /* Its dot follows the unknown ones (spec_merge.h). */
	bool changed;
	bool is_shed;	   /* versions were set aside: overflow.h */
	struct loss saved; /* spec_merge.h */
	struct visible visible;
	bool has_token;		 /* in `visible`, as an overlay */
	struct held_record held; /* without a reason: it is shown */
	int64_t shown_at;	 /* the revision of what clients see after the merge */
};

/* --- contexts -------------------------------------------------------------------------------- */

static enum err find_contexts(struct one *one, const struct state *theirs)
{
	static const struct vector none;
	struct merge *merge = one->merge;
	bool takes_back = false;
	enum err e = readmit_takes_back(merge, one->entry->key, &one->old, theirs, &takes_back);
	bool knows = cover_knows(merge->engine, merge->group, one->entry->key);

	if (!e)
		e = recovery_context(merge, one->entry->key, &one->proven, &one->is_recovered);
	one->here.vector = one->is_recovered ? &one->proven : &merge->local;
	if (!e && one->row.is_lost)
		e = lost_value_check(
			merge,
			&(struct lost_value){&one->row, one->here.vector, one->entry, theirs},
			&one->is_skipped);
	one->is_recovered |= one->row.is_lost;
	takes_back |= one->row.is_lost;
	if (!knows || takes_back)
		one->here.vector = &none;
	one->there.vector = merge->sender;
	if (!e && knows && !takes_back)
		e = claims_widen(&merge->engine->claims, one->old_meta.claims, one->here.vector,
				 &one->claimed);
	if (one->claimed.count)
		one->here.vector = &one->claimed;
	return e;
}

/* --- the two states -------------------------------------------------------------------------- */

/* An engine keeps no decoder of its own: a decoder takes about 100 kB, and a hub on etcd has
 * thousands of engines that cannot share one. */
static enum err apply_delta(struct one *one, struct bytes base)
{
	struct delta_context *shared = one->merge->engine->writer_deltas, *own = NULL;
	enum err e = shared ? ERR_OK : delta_context_new(&own);

	if (!e)
		e = delta_apply(shared ? shared : own, base, one->entry->value, &one->merge->arena,
				&one->value);
	delta_context_free(own);
	return e;
}

static enum err whole_value(struct one *one)
{
	const struct entry *entry = one->entry;
	struct apply_row base = one->row;
	enum err e;

	one->value = entry->value;
	if (!entry->live || !entry->is_delta)
		return ERR_OK;
	e = overlaid_lift_row(one->merge->engine->stamper, entry->key, &base, &one->merge->arena);
	if (!e && (!base.live || value_digest(base.kv.value) != entry->base_digest))
		e = ERR_AGAIN;
	if (!e)
		e = apply_delta(one, base.kv.value);
	if (!e && value_digest(one->value) != entry->value_digest)
		e = ERR_AGAIN;
	return e == ERR_MALFORMED ? ERR_AGAIN : e;
}

static enum err read_states(struct one *one, struct state *ret_theirs)
{
	struct merge *merge = one->merge;
	const struct entry *entry = one->entry;
	struct shown shown;
	enum err e = space_get(merge->apply, entry->key, &one->row);

	if (!e)
		e = key_decode(merge->engine->stamper, &one->row, &merge->arena, &one->old_meta,
			       &one->old);
	if (!e)
		e = whole_value(one);
	if (e)
		return e;
	*ret_theirs = (struct state){0};
	if (!entry->meta.size)
		return entry->live ? ERR_MALFORMED : ERR_OK;
	shown = (struct shown){entry->live, one->value, NULL};
	return meta_decode(entry->meta, &shown, NULL, &merge->arena, ret_theirs);
}

static enum err note_touches(struct one *one)
{
	const struct entry *entry = one->entry;

	one->unknown =
		arena_calloc(&one->merge->arena, entry->touch_count + 1, sizeof(*one->unknown));
	if (!one->unknown)
		return fault(ERR_NOMEM, "%zu touches", entry->touch_count);
	for (size_t i = 0; i < entry->touch_count; i++)
		if (!context_has(&one->here, &entry->touches[i]))
			one->unknown[one->unknown_count++] = entry->touches[i];
	return ERR_OK;
}

/* What a delete takes along that its writer had not seen is kept: of our state where theirs ended
 * it, and of theirs where ours did, for whoever hears of the other first tells it as seen. */
static enum err note_ended(struct one *one, const struct state *theirs)
{
	struct merge *merge = one->merge;
	struct stamper *stamper = merge->engine->stamper;
	struct ending ending = {
		.stamper = stamper,
		.apply = merge->apply,
		.key = one->entry->key,
		.by = one->unknown_count ? one->unknown[0] : (struct dot){merge->peer, 0},
		.seen = &one->there,
	};
	enum err e = returned_writes_journal(merge, &ending, &one->old, &one->merged);

	if (!e)
		e = journal_terminated(&ending, &one->old, &one->merged);
	if (!e && !mistake(&stamper->config, MISTAKE_ONE_JOURNAL))
		e = journal_superseded(&ending, &merge->peer.site, overflow_unseen(one->entry),
				       &one->old, &one->merged);
	ending.by = (struct dot){identity_self(stamper->identity), 0};
	ending.seen = &one->here;
	if (!e)
		e = lost_edits_note_merge(&ending, bytes_of(NULL, 0), theirs, &one->merged);
	if (!e)
		e = journal_terminated(&ending, theirs, &one->merged);
	return e ? e : journal_ended(&ending, theirs, &one->merged);
}

static enum err merge_states(struct one *one)
{
	struct merge *merge = one->merge;
	struct key_policy policy;
	struct state *theirs = &one->theirs;
	const struct mismatch_key key = {
		one->entry, &one->row,	 {&one->old, &one->here}, {theirs, &one->there},
		&one->here, &one->merged};
	enum err e = read_states(one, theirs);

	if (!e)
		e = find_contexts(one, theirs);
	if (!e && merge->session)
		e = returned_writes_narrow(&key.there, &one->old, &one->here, &one->narrowed[0]);
	if (!e && merge->session)
		e = returned_writes_narrow(&key.here, theirs, &one->there, &one->narrowed[1]);
	if (!e && !one->is_skipped)
		e = mismatch_merge(merge, &key, &one->is_skipped);
	if (e || one->is_skipped)
		return e;
	e = note_touches(one);
	if (!e)
		e = note_ended(one, theirs);
	if (!e && !one->is_recovered)
		e = resent_note_merge(merge, one->entry->key, &one->here, &one->old, &one->merged);
	if (e)
		return e;
	merge_receive_stamps(merge, theirs);
	scope_policy(merge->engine->stamper->scope, one->entry->key, &policy);
	if (mistake(&merge->engine->config.ledger, MISTAKE_DISCARD))
		e = mistake_discard(&one->merged, &policy.policy, &merge->arena);
	if (!e)
		e = overflow_shed(merge, one->entry->key, &policy.policy, &one->merged,
				  &one->is_shed);
	if (e)
		return e;
	one->changed = !state_equal(&one->old, &one->merged);
	e = state_visible(&one->merged, &policy.policy, &merge->arena, &one->visible);
	return e ? e
		 : service_token_carry(&one->row, &one->old_meta, &merge->arena, &one->visible,
				       &one->has_token);
}

/* --- the row --------------------------------------------------------------------------------- */

/* The peer does not know the key's claim, so it may have kept values that this server has replaced.
 * A row with a write of this server sends the key again, with a vector that covers those values. */
static bool corrects_peer(const struct one *one)
{
	return one->claimed.count && !state_equal(&one->theirs, &one->merged);
}

/* The touches of a row cannot list a deletion that arrived in a full resync.  Another machine that
 * continues from its cursor, such as a replaced one that returns, must get the row anyway. */
static bool is_wildcard(const struct one *one)
{
	const struct merge *merge = one->merge;

	if (mistake(&merge->engine->config.ledger, MISTAKE_NO_WILDCARD | MISTAKE_LIVE_DOTS))
		return false;
	return merge->session || one->is_shed ||
	       (one->entry->wildcard && (one->changed || merge->grew)) ||
	       (one->changed && !one->unknown_count);
}

static enum err put_row(struct one *one, const struct shown *shown, bool visible)
{
	struct merge *merge = one->merge;
	struct key_write row = {one->entry->key, &one->merged,
				*shown,		 one->row.is_lost ? one->row.kv.lease : 0,
				visible,	 &one->row};
	struct row_meta meta = {
		.merged = true,
		.wildcard = is_wildcard(one),
		.overlaid = one->held.why.size ? one->old_meta.overlaid : one->has_token,
		.touches = one->unknown,
		.touch_count = one->unknown_count + one->has_own_write,
		.claims = one->claimed.count ? one->old_meta.claims : bytes_of(NULL, 0),
	};
	enum err e = ERR_OK;

	if (mistake(&merge->engine->config.ledger, MISTAKE_LIVE_DOTS))
		e = mistake_live_dots(&one->merged, &merge->arena, &meta);
	if (!e)
		e = key_write(merge->engine->stamper, merge->apply, &row, &meta, &merge->arena);
	merge->last = space_revision(merge->apply);
	merge->counts.wildcards += meta.wildcard;
	return e;
}

/* Another object under the same name: watchers must see the old one go. */
static enum err delete_first(struct one *one)
{
	struct merge *merge = one->merge;
	struct shown nothing = {.present = false};
	bool is_other;
	enum err e = key_has_other_uid(&one->row, one->visible.uid, &merge->arena, &is_other);

	if (e || !is_other)
		return e;
	e = merge_note(merge, NOTICE_UID_CONFLICT, one->entry->key, bytes_of(NULL, 0));
	if (!e)
		e = put_row(one, &nothing, true);
	return e ? e : space_next_revision(merge->apply);
}

/* Kubernetes expects one object for each resource version.  A watch that ends between two objects
 * of one revision resumes after that revision, and never gets the second.  The fleet controller
 * writes many objects at once.  They still become visible together, in one commit. */
static bool needs_own_revision(const struct merge *merge, struct bytes key)
{
	const struct rules *rules = merge->engine->config.ledger.rules;
	struct bytes registry = rules_registry(rules);

	return merge->from_hub && key.size > registry.size &&
	       bytes_equal(bytes_of(key.data, registry.size), registry);
}

/* A value that clients do not see is stored in the meta, so the received value counts. */
static void tally_row(const struct one *one)
{
	struct growth_change *change = &one->merge->tally.change;
	const struct entry *entry = one->entry;

	if (one->merged.count)
		reserve_count_write(change, entry->key.size + entry->meta.size + one->value.size);
	else
		change->tombstone_bytes += (int64_t)tombstone_bytes(entry->key);
	change->replaced_bytes += (int64_t)row_bytes(entry->key, &one->row);
}

static enum err write_row(struct one *one)
{
	struct merge *merge = one->merge;
	struct shown shown =
		one->held.why.size ? key_shown(&one->row) : visible_shown(&one->visible);
	bool visible = !shown_equal(shown, key_shown(&one->row));
	enum err e = ERR_OK;

	tally_row(one);
	if (one->row.is_lost) { /* A held state must not refer to the lost value. */
		visible = !one->held.why.size;
		shown.present &= visible;
	}
	if (one->entry->revision != merge->sender_revision || merge->session ||
	    needs_own_revision(merge, one->entry->key))
		e = space_next_revision(merge->apply);
	merge->sender_revision = one->entry->revision;
	if (!e && visible && shown.present)
		e = delete_first(one);
	if (!e && (merge->takes_own_dots || (corrects_peer(one) && !one->has_own_write))) {
		one->unknown[one->unknown_count] = merge_take_own_dot(merge);
		one->has_own_write = true;
	}
	if (!e)
		e = put_row(one, &shown, visible);
	one->shown_at = visible ? merge->last : one->row.visible_revision;
	if (!e)
		merge->written[merge->written_count++] = one->entry->key;
	return e;
}

static enum err note_due(struct one *one)
{
	struct merge *merge = one->merge;
	struct due *due = &merge->due[merge->due_count];

	if (!one->visible.deletion_due || one->held.why.size || !complete_is_ours(merge->engine))
		return ERR_OK;
	if (!arena_copy(merge->job_arena, one->entry->key, &due->key))
		return fault(ERR_NOMEM, "a key");
	due->revision = one->shown_at;
	merge->due_count++;
	return complete_note(merge->apply, due, &merge->arena);
}

/* Keeps the record of what is held. */
static enum err note_held(struct merge *merge, struct bytes key, const struct held_record *held)
{
	struct stamper *stamper = merge->engine->stamper;
	enum err e;

	if (!held->why.size)
		return held_record_drop(stamper, merge->apply, key);
	stamper->staged |= held->cause == HELD_STAGED;
	e = ignore_is_momentary(held) ? ERR_OK : merge_note(merge, NOTICE_HELD, key, held->why);
	return e ? e : held_record_put(stamper, merge->apply, key, held);
}

static enum err note_siblings(struct one *one)
{
	struct merge *merge = one->merge;
	struct siblings_change change = {
		.key = one->entry->key, .before = &one->old, .after = &one->merged};
	enum err e = siblings_note(merge->engine->stamper, merge->apply, &change, &merge->arena);

	if (!e && change.is_adopted)
		e = merge_note(merge, NOTICE_ADOPTED, change.key, bytes_of(NULL, 0));
	return e || !change.is_new || combination_is_held(&one->held)
		       ? e
		       : merge_note(merge, NOTICE_SIBLINGS, change.key, bytes_of(NULL, 0));
}

static enum err decide(struct one *one, struct passing *passing)
{
	struct spec_merge spec = {one->merge,	passing,       {&one->theirs, &one->there},
				  &one->merged, &one->visible, .write.stamp = 0};
	enum err e = spec_merge_decide(&spec, &one->held);

	one->unknown[one->unknown_count] = spec.write.dot;
	one->has_own_write = spec.write.dot.revision;
	one->saved = spec.saved;
	return e;
}

/* This follows the decision, in which the site can write a lost value again. */
static enum err note_lost_edits(struct one *one)
{
	const struct lost_key key = {one->merge->engine->stamper, one->merge->apply,
				     one->entry->key};
	const struct ending ending = {key.stamper, key.apply, key.key, .seen = &one->there};
	enum err e = lost_edits_note_merge(&ending, one->entry->unseen, &one->old, &one->merged);

	return e ? e : lost_edits_note_saved(&key, one->saved);
}

static enum err merge_one(struct one *one)
{
	struct merge *merge = one->merge;
	struct passing passing = {.entry = one->entry,
				  .row = &one->row,
				  .old = &one->old,
				  .merged = &one->merged,
				  .visible = &one->visible};
	enum err e = merge_states(one);

	if (e || one->is_skipped ||
	    (!one->changed && !one->is_shed && !one->unknown_count && !corrects_peer(one) &&
	     !(one->entry->wildcard && merge->grew)))
		return e;
	passing.unknown = one->unknown;
	passing.unknown_count = one->unknown_count;
	e = one->is_recovered ? recovery_decide(merge, &passing, &one->held)
			      : decide(one, &passing);
	if (!e)
		e = note_lost_edits(one);
	if (!e)
		e = write_row(one);
	if (!e)
		e = note_held(merge, one->entry->key, &one->held);
	if (!e)
		e = note_siblings(one);
	return e ? e : note_due(one);
}

/* What does not travel by this site's rules is merged and held: its vector counts what was sent,
 * and other rules may come.  But where clients of this site keep one that nobody stamps it is left
 * alone. */
static enum err is_own_alone(struct merge *merge, struct bytes key, bool *ret_is)
{
	struct apply_row row;
	enum err e = space_get(merge->apply, key, &row);

	*ret_is = !e && row.live && !row.meta.size;
	return e;
}

enum err merge_entry(struct merge *merge, const struct entry *entry)
{
	const struct scope *scope = merge->engine->stamper->scope;
	struct one one = {.merge = merge, .entry = entry};
	enum group group;
	bool travels = scope_has(scope, entry->key, &group);
	bool is_own = false;
	enum err e = ERR_OK;

	merge->counts.private += entry->is_private;
	if (entry->is_private || !(travels || scope_covers(scope, entry->key)) ||
	    group != merge->group ||
	    !rules_covers(merge->engine->config.ledger.rules, merge->taken, entry->key))
		return ERR_OK;
	arena_reset(&merge->arena);
	if (!travels)
		e = is_own_alone(merge, entry->key, &is_own);
	merge->counts.private += is_own;
	if (!e && !is_own)
		e = merge_one(&one);
	vector_fini(&one.claimed);
	vector_fini(&one.proven);
	vector_fini(&one.narrowed[0]);
	vector_fini(&one.narrowed[1]);
	return e;
}
