/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/incarnation/memory.h"

#include "sync/core/engine/incarnation/proofs.h"
#include "sync/core/engine/pass.h"

#include <sys/param.h>

struct comparing {
	struct engine *engine;
	const struct hello *hello;
	int64_t horizon;   /* to the peer, of this site's log (horizon.h) */
	bool is_forgotten; /* an incarnation that the peer knows */
};

/* --- one point -------------------------------------------------------------------------------- */

enum match { MATCH_UNKNOWN, MATCH_YES, MATCH_NO, MATCH_NO_ROW };

struct matching {
	uint64_t hash;
	enum match match;
	struct arena arena;
};

static enum err match_row(void *context, const struct log_row *row)
{
	struct matching *matching = context;
	struct row_meta meta;
	enum err e;

	arena_reset(&matching->arena);
	e = row_meta_decode(row->meta, &matching->arena, &meta);
	if (!e && row->meta.size && meta.tag == matching->hash)
		matching->match = MATCH_YES;
	else if (matching->match == MATCH_NO_ROW)
		matching->match = MATCH_NO;
	return e;
}

static enum match match_point(struct engine *engine, const struct chain_point *point)
{
	struct log_op op = {.from = point->revision - 1, .to = point->revision, .rows_max = 1};
	struct matching matching = {.hash = point->hash, .match = MATCH_NO_ROW};
	int64_t to;
	enum err e;

	if (point->hash <= CHAIN_OF_NO_ROW || op.from < store_swept(engine->store))
		return MATCH_UNKNOWN;
	op.bytes_max = 1;
	arena_init(&matching.arena, KEY_ARENA_BYTES);
	e = space_log(&engine->reader, &op, match_row, &matching, &to);
	arena_fini(&matching.arena);
	return e ? MATCH_UNKNOWN : matching.match;
}

/* By number alone: a copy that became a site of its own has the numbers of both. */
static const struct incarnation *find_incarnation(const struct identity *identity, uint32_t number)
{
	for (size_t i = 0; i < identity->count; i++)
		if (identity->incarnations[i].number == number)
			return &identity->incarnations[i];
	return NULL;
}

/* What it wrote above is forgotten, and known to be: a later one began there. */
static int64_t end_of(const struct identity *identity, const struct incarnation *of)
{
	int64_t end = INT64_MAX;

	for (of++; of < identity->incarnations + identity->count; of++)
		if (of->begin < end)
			end = of->begin;
	return end;
}

/* One that is as old as the present one, or older, is a copy's, or was forgotten before this one
 * began: there is nothing to do about it. */
static bool is_newer(const struct engine *engine, uint32_t incarnation)
{
	return incarnation >> INCARNATION_CHANCE_BITS > engine->clock.self.incarnation >>
	       INCARNATION_CHANCE_BITS;
}

/* The next one begins above it. */
static bool hear_incarnation(struct engine *engine, uint32_t incarnation)
{
	if (find_incarnation(engine->stamper->identity, incarnation) ||
	    !is_newer(engine, incarnation))
		return false;
	if (incarnation > engine->heard_incarnation)
		engine->heard_incarnation = incarnation;
	return true;
}

/* Of a row that was swept: up to where the peer can have heard of it, both are one. */
static enum match match_told(const struct comparing *comparing, const struct chain_point *point)
{
	if (comparing->horizon == HORIZON_OPEN)
		return MATCH_UNKNOWN;
	return point->revision <= comparing->horizon ? MATCH_YES : MATCH_NO;
}

static bool has_acknowledged(const struct comparing *comparing, int64_t revision)
{
	const struct peer_record *record =
		peer_record_of(comparing->engine, &comparing->hello->self.site);

	for (int group = 0; record && group < GROUPS; group++)
		if (record->acked[group] >= revision)
			return true;
	return false;
}

/* MATCH_NO means that this site's history has diverged from what the peer remembers.
 *
 * A rollback takes the peer's acknowledgment back together with the row.  If only the row is gone,
 * the database is damaged.  A new incarnation would still claim the lost write, and its resync
 * could delete the key at the peer.  A comparison finds that damage instead (mismatch.h). */
static enum match heed_point(struct comparing *comparing, const struct chain_point *point)
{
	struct engine *engine = comparing->engine;
	const struct identity *identity = engine->stamper->identity;
	const struct incarnation *of = find_incarnation(identity, point->incarnation);
	enum match match = MATCH_NO;

	if (!of)
		comparing->is_forgotten |= hear_incarnation(engine, point->incarnation);
	else if (point->revision > end_of(identity, of))
		return MATCH_UNKNOWN;
	if (point->revision <= store_settled(engine->store))
		match = match_point(engine, point);
	if (match == MATCH_NO_ROW)
		match = of && has_acknowledged(comparing, point->revision) ? MATCH_YES : MATCH_NO;
	if (!of)
		return match == MATCH_NO ? MATCH_UNKNOWN : match;
	return match == MATCH_UNKNOWN ? match_told(comparing, point) : match;
}

/* --- all of them ------------------------------------------------------------------------------ */

/* What the peer has of this incarnation. */
static int64_t own_last(const struct engine *engine, const struct hello *hello)
{
	int64_t last = 0;

	for (int group = 0; group < GROUPS; group++) {
		int64_t in_group = vector_last(&hello->vectors[group], &engine->clock.self);

		if (in_group > last)
			last = in_group;
	}
	return last;
}

int64_t memory_confirmed(const struct engine *engine)
{
	int64_t revision = 0;

	for (size_t i = 0; i < engine->record_count; i++)
		for (int group = 0; group < GROUPS; group++)
			if (engine->records[i].acked[group] > revision)
				revision = engine->records[i].acked[group];
	return revision;
}

/* Whether the log has rows of the group above the newest point and up to where the peer has read
 * it: of those it would have a point.  The index in memory has the answer. */
static bool was_unread(struct engine *engine, enum group group, int64_t point, int64_t cursor)
{
	const struct keys_op op = {.key = PASS_ALL,
				   .end = PASS_ALL,
				   .meta_after = INT64_MAX,
				   .stamped = {MAX(point, store_swept(engine->store)), cursor}};
	const struct scope *scope = engine->stamper->scope;
	struct store_keys *keys;
	struct keys_row row;
	bool found = false;
	int64_t head;

	if (op.stamped.from >= cursor || space_keys_open(&engine->reader, &op, &keys, &head))
		return false;
	for (bool has_row;
	     !found && !space_keys_next(&engine->reader, keys, &row, &has_row) && has_row;)
		found = scope_covers(scope, row.key) &&
			rules_find(scope->view.rules, row.key)->group == group;
	store_keys_close(keys);
	return found;
}

int64_t memory_cursor_end(const struct engine *engine, uint32_t incarnation)
{
	const struct identity *identity = engine->stamper->identity;
	const struct incarnation *of = find_incarnation(identity, incarnation);

	return of ? end_of(identity, of) : 0;
}

/* ... and the rows that would show whether it was the same are swept. */
static bool was_told_more(const struct comparing *comparing, int64_t cursor)
{
	return cursor > comparing->horizon &&
	       comparing->horizon < store_swept(comparing->engine->store);
}

/* A cursor in a log that went on otherwise. */
static bool doubts_cursors(const struct comparing *comparing)
{
	struct engine *engine = comparing->engine;
	const struct hello *hello = comparing->hello;
	int64_t point = hello->point_count ? hello->points[0].revision : 0;
	int64_t end = memory_cursor_end(engine, hello->cursor_incarnation);

	for (int group = 0; group < GROUPS; group++)
		if (hello->cursors[group] <= end &&
		    (was_told_more(comparing, hello->cursors[group]) ||
		     was_unread(engine, (enum group)group, point, hello->cursors[group])))
			return true;
	return false;
}

/* What a peer knows of an incarnation that this site does not, it may have from a copy.  One
 * whose first comparison broke off has points, and no cursor of any. */
static int64_t told_to(struct engine *engine, const struct hello *hello)
{
	const struct peer_record *record = peer_record_of(engine, &hello->self.site);

	if (!record || (hello->cursor_incarnation &&
			!find_incarnation(engine->stamper->identity, hello->cursor_incarnation)))
		return HORIZON_OPEN;
	return record->horizon;
}

/* Up to where the peer has read the log of this incarnation, whether rows are left to prove it or
 * not: a comparison takes a vector over, and leaves a point and no cursor. */
static int64_t read_to(const struct comparing *comparing, enum group group)
{
	const struct hello *hello = comparing->hello;
	int64_t to = hello->cursors[group];

	for (size_t i = 0; i < hello->point_count; i++)
		if (hello->points[i].incarnation == comparing->engine->clock.self.incarnation &&
		    hello->points[i].revision > to)
			to = hello->points[i].revision;
	return to;
}

/* If the peer has writes of this incarnation that it has received neither from this log nor since
 * this start, they came from a copy of this server. */
static bool has_from_copy(const struct comparing *comparing, int64_t common)
{
	struct engine *engine = comparing->engine;
	const struct peer_record *record = peer_record_of(engine, &comparing->hello->self.site);
	int64_t told = record ? record->horizon : HORIZON_OPEN;

	for (int group = 0; group < GROUPS; group++) {
		int64_t last = vector_last(&comparing->hello->vectors[group], &engine->clock.self);

		if (last > common && last > told && last > read_to(comparing, (enum group)group))
			return true;
	}
	return false;
}

bool memory_lacks_own_writes(struct engine *engine, enum group group, const struct vector *theirs)
{
	const struct identity *identity = engine->stamper->identity;
	struct vector gain = {0};
	bool lacks = engine_gain(engine, group, theirs, &gain) != ERR_OK;

	for (size_t i = 0; i < gain.count; i++)
		lacks |= identity_has_site(identity, &gain.entries[i].actor.site) &&
			 actor_compare(&gain.entries[i].actor, &engine->clock.self);
	vector_fini(&gain);
	return lacks;
}

/* --- proofs ----------------------------------------------------------------------------------- */

static bool is_usable(const struct engine *engine, const struct chain_point *proof, int64_t common)
{
	return proof->revision > common && proof->revision <= store_settled(engine->store);
}

static void raise_to_proofs(struct engine *engine, const struct hello *hello, int64_t *common)
{
	struct wire proofs = wire_of(hello->proofs);
	struct chain_point proof;

	for (size_t i = 0; i < PROOFS_MAX && proofs_next(&proofs, &proof); i++)
		if (is_usable(engine, &proof, *common) && match_point(engine, &proof) == MATCH_YES)
			*common = proof.revision;
}

struct memory memory_compare(struct engine *engine, const struct hello *hello)
{
	struct comparing comparing = {engine, hello, told_to(engine, hello),
				      hear_incarnation(engine, hello->cursor_incarnation)};
	int64_t head = store_settled(engine->store);
	struct memory memory = {.seen = own_last(engine, hello)};
	bool is_doubted = memory.seen > head;
	enum match match = MATCH_NO;

	for (size_t i = 0; i < hello->point_count && match != MATCH_YES; i++) {
		const struct chain_point *point = &hello->points[i];

		if (point->revision > memory.seen)
			memory.seen = point->revision;
		match = heed_point(&comparing, point);
		is_doubted |= match == MATCH_NO;
		if (match == MATCH_YES)
			memory.common = point->revision;
	}
	/* Better to write some rows anew than to leave one that somebody knows otherwise. */
	if (memory.common < memory_confirmed(engine))
		memory.common = memory_confirmed(engine);
	memory.is_lost = comparing.is_forgotten || is_doubted || doubts_cursors(&comparing) ||
			 has_from_copy(&comparing, memory.common);
	/* The repair that lost the evidence has begun a new incarnation already. */
	if (engine->recovery.groups && memory.seen <= engine->recovery.revision)
		memory.is_lost = false;
	if (memory.is_lost)
		raise_to_proofs(engine, hello, &memory.common);
	memory.needs_search = memory.is_lost && (engine->config.one_change ||
						 memory.common < store_swept(engine->store));
	if (memory.common > head)
		memory.common = head;
	return memory;
}
