/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/decision/held_sets.h"

#include "shim/base/grow.h"
#include "shim/base/slice.h"
#include "sync/core/engine/decision/hub_authority.h"
#include "sync/core/engine/gate/ignore.h"
#include "sync/core/engine/key_report.h"
#include "sync/core/ledger/key.h"
#include "sync/core/reconcile/digest.h"

#include <endian.h>

struct held_change {
	struct bytes key;
	struct held_record held;
	struct bytes set_key;
	uint64_t set_name;
	uint64_t fingerprint;
	enum held_action action;
	bool is_reserved;
};

struct held_scan {
	struct engine *engine;
	struct arena *arena;  /* for the result */
	struct arena scratch; /* for one change */
	bool wants_guards; /* The scan visits either the changes that guards hold, or the others. */
	enum err (*visit)(struct held_scan *scan, const struct held_change *change);
	enum err e;
	struct held_report report;
	uint64_t reserved; /* a bit for each set of the report */
	const struct held_set *wanted;
	struct held_members members;
	size_t member_capacity;
};

/* --- one change ------------------------------------------------------------------------------- */

static uint64_t hash(struct bytes text, uint64_t first, uint64_t second)
{
	const uint64_t numbers[] = {htole64(first), htole64(second)};
	uint64_t digest;

	digest_of((struct bytes[]){bytes_of(numbers, sizeof(numbers)), text}, 2, sizeof(digest),
		  (uint8_t *)&digest);
	return le64toh(digest);
}

/* Local writes do not count, or the status updates of a Node would outdate every decision. */
static uint64_t hash_peer_writes(const struct cell *cell, const struct site *self, uint64_t digest)
{
	for (size_t i = 0; i < cell->count; i++) {
		const struct sibling *sibling = &cell->siblings[i];

		if (memcmp(&sibling->dot.actor.site, self, SITE_BYTES) != 0)
			digest = hash(sibling->value, digest, (uint64_t)sibling->dot.revision);
	}
	return digest;
}

uint64_t held_fingerprint(const struct stamper *stamper, struct bytes key,
			  const struct held_record *held, const struct state *state)
{
	struct site self = identity_self(stamper->identity).site;
	uint64_t digest = hash(key, (uint64_t)held->revision, (uint64_t)held->since_ms);

	for (size_t i = 0; i < state->count; i++)
		for (size_t j = 0; j < state->births[i].count; j++)
			digest = hash_peer_writes(&state->births[i].cells[j], &self, digest);
	return hash(held->why, digest, held->deletes);
}

static bool has_deletion_timestamp(const struct state *state)
{
	for (size_t i = 0; i < state->count; i++)
		for (size_t j = 0; j < state->births[i].count; j++) {
			const struct column_id *id = &state->births[i].cells[j].id;

			if (slice_is(id->field, "metadata") &&
			    slice_is(id->sub, "deletionTimestamp"))
				return true;
		}
	return false;
}

static enum held_action action_of(const struct held_record *held, const struct state *state)
{
	if (held->cause == HELD_UNFIT)
		return HELD_ACTION_UNKNOWN;
	if (held->deletes || has_deletion_timestamp(state))
		return HELD_ACTION_DELETE;
	return held->view.size ? HELD_ACTION_UPDATE : HELD_ACTION_CREATE;
}

static enum held_reason reason_of(enum held_cause cause)
{
	if (cause == HELD_GUARDED)
		return HELD_REASON_GUARD;
	if (cause == HELD_BREAKER)
		return HELD_REASON_BREAKER;
	return cause == HELD_UNFIT ? HELD_REASON_UNFIT : HELD_REASON_GATE;
}

static enum err read_state(struct held_scan *scan, struct bytes key, struct state *ret_state)
{
	struct engine *engine = scan->engine;
	struct apply_row row;
	struct row_meta meta;
	enum err e =
		space_key_at(&engine->reader, key, engine_revision(engine), &scan->scratch, &row);

	return e || !row.found
		       ? e
		       : key_decode(engine->stamper, &row, &scan->scratch, &meta, ret_state);
}

static enum err classify(struct held_scan *scan, struct held_change *change)
{
	const struct held_record *held = &change->held;
	struct state state = {0};
	enum err e = scan->wants_guards ? read_state(scan, change->key, &state) : ERR_OK;

	if (e)
		return e;
	change->action = action_of(held, &state);
	change->is_reserved = !hub_authority_covers(scan->engine, change->key, held);
	if (!change->is_reserved)
		change->fingerprint =
			held_fingerprint(scan->engine->stamper, change->key, held, &state);
	if (held->cause == HELD_GUARDED) {
		change->set_key = held->with.size ? held->with : change->key;
		change->set_name = hash(change->set_key, 0, change->action);
		return ERR_OK;
	}
	change->set_key = breaker_folder_of(change->key);
	if (!change->set_key.size)
		change->set_key = change->key;
	change->set_name = hash(change->set_key, hash(held->why, held->cause, 0), change->action);
	return ERR_OK;
}

/* Staged changes need no operator yet: they are applied or held when the last of them arrives. */
static bool visit_record(void *context, struct bytes key, struct bytes record)
{
	struct held_scan *scan = context;
	struct held_change change = {.key = key};

	if (ignore_is_record(record) || !held_record_decode(record, &change.held) ||
	    change.held.cause == HELD_STAGED || ignore_is_momentary(&change.held) ||
	    hub_authority_has_cause(&change.held) != scan->wants_guards)
		return true;
	arena_reset(&scan->scratch);
	scan->e = classify(scan, &change);
	if (!scan->e)
		scan->e = scan->visit(scan, &change);
	return !scan->e;
}

static enum err scan_records(struct held_scan *scan, bool wants_guards)
{
	enum err e;

	scan->wants_guards = wants_guards;
	arena_init(&scan->scratch, KEY_ARENA_BYTES);
	e = engine_records(&scan->engine->reader, RECORD_HELD, bytes_of(NULL, 0), visit_record,
			   scan);
	arena_fini(&scan->scratch);
	return e ? e : scan->e;
}

/* The contents of a namespace are checked once for its set.  The breaker can hold a namespace too,
 * which was empty then but may have objects now. */
static enum err find_reserved(struct held_scan *scan, const struct held_change *change,
			      bool is_first, bool *ret_is_reserved)
{
	struct engine *engine = scan->engine;
	bool is_guarded = change->held.cause == HELD_GUARDED, covers = !change->is_reserved;
	enum err e = ERR_OK;

	if (covers &&
	    (is_guarded ? is_first : rules_find(engine->config.ledger.rules, change->key)->guarded))
		e = hub_authority_covers_contents(engine,
						  is_guarded ? change->set_key : change->key,
						  &scan->scratch, &covers);
	*ret_is_reserved = !covers;
	return e;
}

/* --- the report ------------------------------------------------------------------------------- */

static bool copy_text(struct held_scan *scan, struct bytes text, struct bytes *ret_copy)
{
	if (text.size > HELD_TEXT_BYTES_MAX)
		text.size = HELD_TEXT_BYTES_MAX;
	return arena_copy(scan->arena, text, ret_copy);
}

static bool begin_set(struct held_scan *scan, const struct held_change *change)
{
	struct held_set *set = &scan->report.sets[scan->report.set_count++];

	*set = (struct held_set){
		.name = change->set_name,
		.since_ms = change->held.since_ms,
		.reason = reason_of(change->held.cause),
		.action = change->action,
		.examples = arena_calloc(scan->arena, HELD_EXAMPLES_MAX, sizeof(*set->examples)),
	};
	return set->examples && copy_text(scan, change->set_key, &set->key) &&
	       copy_text(scan, change->held.why, &set->why);
}

static bool extend_set(struct held_scan *scan, struct held_set *set,
		       const struct held_change *change)
{
	set->count++;
	set->id ^= change->fingerprint;
	if (change->held.revision > set->revision)
		set->revision = change->held.revision;
	if (change->held.since_ms < set->since_ms)
		set->since_ms = change->held.since_ms;
	if (bytes_equal(change->key, change->set_key))
		return copy_text(scan, change->held.why, &set->why);
	return set->example_count == HELD_EXAMPLES_MAX ||
	       copy_text(scan, change->key, &set->examples[set->example_count++]);
}

static enum err add_to_report(struct held_scan *scan, const struct held_change *change)
{
	struct held_report *report = &scan->report;
	bool is_reserved;
	size_t at = 0;
	enum err e;

	report->count++;
	while (at < report->set_count && report->sets[at].name != change->set_name)
		at++;
	if (at == HELD_SETS_MAX)
		return ERR_OK;
	if ((at == report->set_count && !begin_set(scan, change)) ||
	    !extend_set(scan, &report->sets[at], change))
		return fault(ERR_NOMEM, "the report of held changes");
	e = find_reserved(scan, change, report->sets[at].count == 1, &is_reserved);
	scan->reserved |= (uint64_t)is_reserved << at;
	return e;
}

static void finish_report(struct held_scan *scan)
{
	size_t bytes = 0;

	for (size_t i = 0; i < scan->report.set_count; i++) {
		struct held_set *set = &scan->report.sets[i];

		if (scan->reserved >> i & 1)
			set->id = 0;
		if (set->count == 1 && set->example_count)
			set->key = set->examples[--set->example_count];
		bytes += held_set_text_bytes(set);
		if (bytes > HELD_REPORT_BYTES_MAX)
			scan->report.set_count = i;
	}
}

enum err held_sets_report(struct engine *engine, struct arena *arena,
			  struct held_report *ret_report)
{
	struct held_scan scan = {.engine = engine, .arena = arena, .visit = add_to_report};
	enum err e;

	scan.report.accepts_decisions = engine->config.accepts_hub_decisions;
	scan.report.sets = arena_calloc(arena, HELD_SETS_MAX, sizeof(*scan.report.sets));
	if (!scan.report.sets)
		return fault(ERR_NOMEM, "the report of held changes");
	e = scan_records(&scan, true);
	if (!e)
		e = scan_records(&scan, false);
	if (e)
		return e;
	finish_report(&scan);
	*ret_report = scan.report;
	return ERR_OK;
}

/* --- the members of one set ------------------------------------------------------------------- */

static enum err add_member(struct held_scan *scan, const struct held_change *change)
{
	struct held_members *members = &scan->members;
	bool is_reserved;
	enum err e;

	if (change->set_name != scan->wanted->name)
		return ERR_OK;
	/* A later change counts here, because deleting its namespace would apply it too. */
	e = find_reserved(scan, change, !members->set_key.size, &is_reserved);
	members->is_reserved |= is_reserved;
	if (!e && !members->set_key.size && !copy_text(scan, change->set_key, &members->set_key))
		return fault(ERR_NOMEM, "a key");
	if (e || change->held.revision > scan->wanted->revision)
		return e;
	if ((members->count == scan->member_capacity &&
	     !grow_in_arena(scan->arena, &members->list, &scan->member_capacity, PAGE_KEYS_MAX,
			    sizeof(*members->list))) ||
	    !arena_copy(scan->arena, change->key, &members->list[members->count].key))
		return fault(ERR_NOMEM, "%zu held changes", members->count);
	members->list[members->count++].fingerprint = change->fingerprint;
	members->id ^= change->fingerprint;
	return ERR_OK;
}

enum err held_sets_members(struct engine *engine, const struct held_set *set, struct arena *arena,
			   struct held_members *ret_members)
{
	struct held_scan scan = {
		.engine = engine, .arena = arena, .visit = add_member, .wanted = set};
	enum err e = scan_records(&scan, true);

	if (!e)
		*ret_members = scan.members;
	return e;
}
