/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/resync/mismatch.h"

#include "shim/base/slice.h"
#include "sync/core/engine/key_report.h"
#include "sync/core/engine/resync/asking.h"
#include "sync/core/ledger/key.h"
#include "sync/core/ledger/mismatch_record.h"
#include "sync/core/merge/behind.h"
#include "sync/core/rules/local_rules.h"

#include <sys/param.h>

static const char *const reasons[] = {
	[MISMATCH_ONLY_HERE] =
		"a database is damaged: the peer lacks this object, although it has "
		"the same writes. Reject to keep the object, or approve to delete it",
	[MISMATCH_ONLY_AT_PEER] =
		"a database is damaged: only the peer has this object, although it has the same "
		"writes. Approve to keep the object, or reject to delete it",
	[MISMATCH_OTHER_VERSION] =
		"a database is damaged: the peer has another version, although it has the same "
		"writes. Approve to take the peer's version, or reject to keep this one",
};

/* --- finding a mismatch ----------------------------------------------------------------------- */

static enum err has_new_write(const struct merge *merge, const struct mismatch_key *key,
			      bool *ret_has)
{
	struct vector dots = {0};
	enum err e = state_add_dots(key->there.state, &dots);

	*ret_has = !vector_covers(&merge->local, &dots);
	for (size_t i = 0; i < key->entry->touch_count; i++)
		*ret_has |= !vector_has(&merge->local, &key->entry->touches[i]);
	vector_fini(&dots);
	return e;
}

/* Whether the peer has every write that can have affected the key here.  Later local writes were to
 * other keys, or their rows would still be in the log. */
static enum err peer_has_all(const struct merge *merge, const struct mismatch_key *key,
			     bool *ret_has)
{
	const struct engine *engine = merge->engine;
	struct vector relevant = {0};
	enum err e = vector_copy(&merge->local, &relevant);

	vector_cut(&relevant, &engine->clock.self,
		   MAX(key->row->newest_revision, store_swept(engine->store)));
	*ret_has = !e && vector_covers(merge->sender, &relevant);
	vector_fini(&relevant);
	return e;
}

/* Only effective values count, because overflow.h removes other versions without a write. */
static enum err changes_value(struct merge *merge, const struct mismatch_key *key,
			      const struct state *before, bool *ret_changes)
{
	const struct stamper *stamper = merge->engine->stamper;
	struct visible old, new;
	enum err e = key_visible(stamper, key->entry->key, before, &merge->arena, &old);

	if (!e)
		e = key_visible(stamper, key->entry->key, key->merged, &merge->arena, &new);
	*ret_changes = !e && !shown_equal(visible_shown(&old), visible_shown(&new));
	return e;
}

/* Checks whether the merge would change a side that has all of the other side's writes.  The peer's
 * side is left to the peer if the key is already held for another reason. */
static enum err is_impossible(struct merge *merge, const struct mismatch_key *key, bool is_held,
			      bool *ret_is)
{
	bool is_new = true, has_all = false;
	enum err e = ERR_OK;

	*ret_is = false;
	if (key->entry->is_mismatch || vector_covers(&merge->local, merge->sender))
		e = has_new_write(merge, key, &is_new);
	if (!e && !is_new)
		e = changes_value(merge, key, key->here.state, ret_is);
	if (!e && !*ret_is && !is_held && !state_equal(key->there.state, key->merged))
		e = peer_has_all(merge, key, &has_all);
	return e || !has_all ? e : changes_value(merge, key, key->there.state, ret_is);
}

/* Whether the two vectors, and nothing else, say which writes of the key each side has. */
static bool is_checkable(const struct merge *merge, const struct mismatch_key *key)
{
	const struct engine *engine = merge->engine;
	enum group group;

	return !engine->cover.is_stale[merge->group] &&
	       scope_has(engine->stamper->scope, key->entry->key, &group) &&
	       !stamper_begins(engine->stamper, key->entry->key, key->row->meta);
}

/* A site of release 0.6.0 does not mark a key as private once its clients have deleted it. */
static enum err is_local_to_site(const struct merge *merge, struct bytes key, bool *ret_is)
{
	const struct rules *rules = merge->engine->stamper->scope->view.rules;
	struct local_rule rule;
	struct bytes summary;
	enum err e =
		space_get_state(merge->apply, record_named(LOCAL_RULES_RECORD), ret_is, &summary);

	*ret_is = !e && *ret_is && key.size > rules_registry(rules).size &&
		  local_rules_find(rules, summary, key, &rule) && slice_is(rule.flow, "never");
	return e;
}

/* --- the record ------------------------------------------------------------------------------- */

static enum err put_record(struct merge *merge, const struct mismatch_key *key,
			   struct held_record *held)
{
	struct stamper *stamper = merge->engine->stamper;
	const uint8_t kind = !key->there.state->count  ? MISMATCH_ONLY_HERE
			     : !key->here.state->count ? MISMATCH_ONLY_AT_PEER
						       : MISMATCH_OTHER_VERSION;
	struct bytes parts[] = {bytes_of(&kind, 1), bytes_of(&merge->peer.site, SITE_BYTES), {0}};
	struct visible theirs;
	enum err e =
		key_visible(stamper, key->entry->key, key->there.state, &merge->arena, &theirs);

	if (e)
		return e;
	parts[2] = theirs.value;
	if (!slice_join(&merge->arena, parts, 3, &held->view))
		return fault(ERR_NOMEM, "the peer's version of a key");
	held->why = bytes_of_string(reasons[kind]);
	if (!held->since_ms)
		held->since_ms = MAX(ledger_wall_ms(&stamper->config), 0);
	return held_record_put(stamper, merge->apply, key->entry->key, held);
}

/* A key that is held for another reason keeps its record, so only the notice reports it. */
static enum err check_new(struct merge *merge, const struct mismatch_key *key,
			  struct held_record *held, bool *ret_skips)
{
	bool is_mismatch = false, is_local = false;
	enum err e = is_checkable(merge, key)
			     ? is_impossible(merge, key, held->why.size, &is_mismatch)
			     : ERR_OK;

	if (!e && is_mismatch && !key->there.state->count)
		e = is_local_to_site(merge, key->entry->key, &is_local);
	if (e || !is_mismatch || is_local)
		return e;
	*ret_skips = true;
	merge->counts.mismatches += !held->why.size;
	if (!held->why.size)
		e = put_record(merge, key, held);
	return e ? e : merge_note(merge, NOTICE_MISMATCH, key->entry->key, held->why);
}

static enum err check_known(struct merge *merge, const struct mismatch_key *key,
			    struct held_record *held, bool *ret_skips)
{
	static const struct vector none;
	struct engine *engine = merge->engine;
	bool is_new;
	enum err e = has_new_write(merge, key, &is_new);

	if (e)
		return e;
	if (!is_new && !state_equal(key->here.state, key->there.state)) {
		*ret_skips = true;
		return put_record(merge, key, held);
	}
	if (is_new) { /* The write may rest on fields or a birth that are gone here. */
		*key->context = (struct context){.vector = &none};
		e = state_merge(&key->here, &key->there, &merge->arena, key->merged);
	}
	merge->counts.private += !is_new; /* The key is no reason to report different hashes. */
	return e ? e : held_record_drop(engine->stamper, merge->apply, key->entry->key);
}

enum err mismatch_merge(struct merge *merge, const struct mismatch_key *key, bool *ret_skips)
{
	struct stamper *stamper = merge->engine->stamper;
	struct held_record held;
	enum err e = state_merge(&key->here, &key->there, &merge->arena, key->merged);

	*ret_skips = false;
	if (!e)
		e = held_record_get(stamper, merge->apply, key->entry->key, &held);
	if (e || merge->group != GROUP_CORE)
		return e;
	/* A recovery, a readmission, a claim or a returned write has replaced a vector. */
	if (key->here.context->vector != &merge->local ||
	    key->there.context->vector != merge->sender)
		return mismatch_of(&held) ? held_record_drop(stamper, merge->apply, key->entry->key)
					  : ERR_OK;
	return mismatch_of(&held) ? check_known(merge, key, &held, ret_skips)
				  : check_new(merge, key, &held, ret_skips);
}

/* --- resyncs ---------------------------------------------------------------------------------- */

struct mismatch_scan {
	struct asking *asking;
	enum err e;
};

static bool want_key(void *context, struct bytes key, struct bytes record)
{
	struct mismatch_scan *scan = context;
	struct held_record held;

	if (held_record_decode(record, &held) && mismatch_of(&held))
		scan->e = asking_want(scan->asking, key);
	return !scan->e;
}

enum err mismatch_want_all(struct asking *asking)
{
	struct mismatch_scan scan = {.asking = asking};
	enum err e = asking->group == GROUP_CORE
			     ? engine_records(&asking->engine->reader, RECORD_HELD,
					      bytes_of(NULL, 0), want_key, &scan)
			     : ERR_OK;

	return e ? e : scan.e;
}

enum err mismatch_mark(struct engine *engine, const struct session_fetch *fetch,
		       struct arena *arena, struct entry *entry)
{
	struct held_record held;
	enum err e = held_record_read(&engine->reader, entry->key, arena, &held);

	if (e || !mismatch_of(&held))
		return e;
	if (fetch->takes_mismatches)
		entry->is_mismatch = true;
	else if (fetch->takes_private && mismatch_of(&held) != MISMATCH_ONLY_HERE)
		*entry = (struct entry){.key = entry->key, .is_private = true};
	return ERR_OK;
}
