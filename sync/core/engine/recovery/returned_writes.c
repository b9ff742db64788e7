/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/recovery/returned_writes.h"

#include "sync/core/ledger/loss_record.h"

#include <assert.h>

/* Whether `vector` has an incarnation of the site that `other` has never heard of. */
static bool has_other_incarnation(const struct vector *vector, const struct vector *other,
				  const struct site *site)
{
	for (size_t i = 0; i < vector->count; i++) {
		const struct actor *actor = &vector->entries[i].actor;

		if (!memcmp(&actor->site, site, SITE_BYTES) && !vector_last(other, actor))
			return true;
	}
	return false;
}

/* --- writes that the other side has never applied --------------------------------------------- */

struct narrowing {
	const struct side *holder;
	const struct state *state;
	struct context *context;
	struct vector *room;
};

/* A side that lacks one write of a key also lacks the later ones of the same actor.  If no recovery
 * explains why it has the dot anyway, a database is damaged, which is left to mismatch.h. */
static enum err cut_before(const struct narrowing *narrowing, const struct dot *dot)
{
	const struct vector *vector = narrowing->context->vector;
	const struct vector *holders = narrowing->holder->context->vector;
	enum err e;

	/* Whichever side compares first, the other lacks one of the writer's incarnations. */
	if (!loss_record_is_doubted(vector, dot) &&
	    !has_other_incarnation(vector, holders, &dot->actor.site) &&
	    !has_other_incarnation(holders, vector, &dot->actor.site))
		return ERR_OK;
	e = vector == narrowing->room ? ERR_OK : vector_copy(vector, narrowing->room);
	if (e)
		return e;
	vector_cut(narrowing->room, &dot->actor, dot->revision - 1);
	narrowing->context->vector = narrowing->room;
	return ERR_OK;
}

/* The first cell is the object's type, which later writes leave alone. */
static hlc_stamp stamp_of(const struct birth *birth)
{
	return birth->count ? birth->cells[0].siblings[0].stamp : 0;
}

static bool has_seen_all(const struct context *context, const struct birth *birth)
{
	for (size_t i = 0; i < birth->count; i++)
		for (size_t j = 0; j < birth->cells[i].count; j++)
			if (!context_has(context, &birth->cells[i].siblings[j].dot))
				return false;
	return context_has(context, &birth->dot);
}

/* Whether the other side still has the birth that `held` replaced, and so has never applied `held`.
 * It may instead have ended `held` on purpose, with a write that the holder has not seen.  Such a
 * write usually leaves a dot in the older birth.  Between two objects with different UIDs it may
 * leave none, so that case also needs the mark of a doubted write. */
static bool has_replaced_birth(const struct narrowing *narrowing, const struct birth *held)
{
	bool is_doubted = loss_record_is_doubted(narrowing->context->vector, &held->dot);

	for (size_t i = 0; i < narrowing->state->count; i++) {
		const struct birth *other = &narrowing->state->births[i];

		if (stamp_of(other) < stamp_of(held) &&
		    (is_doubted || bytes_equal(other->uid, held->uid)) &&
		    !state_birth(narrowing->holder->state, &other->dot) &&
		    has_seen_all(narrowing->holder->context, other))
			return true;
	}
	return false;
}

static bool has_unseen_successor(const struct cell *cell, const struct sibling *of,
				 const struct context *context)
{
	for (size_t i = 0; i < cell->count; i++)
		if (cell->siblings[i].stamp > of->stamp &&
		    !context_has(context, &cell->siblings[i].dot))
			return true;
	return false;
}

/* Whether the other side still has the value that `own` replaced.  The two may instead have been
 * concurrent, and a later write at each side has replaced one of them.  If such a write exists,
 * `own` needs the mark of a doubted write. */
static bool has_replaced_value(const struct narrowing *narrowing, const struct cell *held,
			       const struct cell *other, const struct sibling *own)
{
	const struct context *holders = narrowing->holder->context;
	bool is_doubted = loss_record_is_doubted(narrowing->context->vector, &own->dot);

	if (!is_doubted && has_unseen_successor(other, own, holders))
		return false;
	for (size_t i = 0; i < other->count; i++) {
		const struct sibling *older = &other->siblings[i];

		if (older->stamp < own->stamp && !cell_has(held, &older->dot) &&
		    context_has(holders, &older->dot) &&
		    (is_doubted || !has_unseen_successor(held, older, narrowing->context)))
			return true;
	}
	return false;
}

static enum err narrow_cell(const struct narrowing *narrowing, const struct cell *held,
			    const struct cell *other)
{
	enum err e = ERR_OK;

	for (size_t i = 0; !e && other && i < held->count; i++) {
		const struct sibling *sibling = &held->siblings[i];

		if (!cell_has(other, &sibling->dot) &&
		    vector_has(narrowing->context->vector, &sibling->dot) &&
		    has_replaced_value(narrowing, held, other, sibling))
			e = cut_before(narrowing, &sibling->dot);
	}
	return e;
}

enum err returned_writes_narrow(const struct side *holder, const struct state *state,
				struct context *context, struct vector *room)
{
	const struct narrowing narrowing = {holder, state, context, room};
	enum err e = ERR_OK;

	assert(!room->count && holder->context != context);
	for (size_t i = 0; !e && i < holder->state->count; i++) {
		const struct birth *held = &holder->state->births[i];
		const struct birth *other = state_birth(state, &held->dot);

		if (!other && vector_has(context->vector, &held->dot) &&
		    has_replaced_birth(&narrowing, held))
			e = cut_before(&narrowing, &held->dot);
		for (size_t j = 0; !e && other && j < held->count; j++)
			e = narrow_cell(&narrowing, &held->cells[j],
					birth_cell(other, &held->cells[j].id));
	}
	return e;
}

/* --- the others ------------------------------------------------------------------------------- */

static bool is_doubted(const struct merge *merge, const struct dot *dot)
{
	const struct engine *engine = merge->engine;
	const struct site *self = &engine->clock.self.site;

	if (loss_record_is_doubted(merge->sender, dot))
		return !loss_record_is_doubted(&merge->local, dot);
	return merge->group == GROUP_CORE && dot->revision > engine->acked_at_start &&
	       dot->revision <= engine->clock.begin &&
	       !memcmp(&dot->actor.site, self, SITE_BYTES) &&
	       has_other_incarnation(merge->sender, &merge->local, self);
}

static enum err find_doubted(const struct merge *merge, const struct birth *birth,
			     struct vector *doubted)
{
	enum err e = ERR_OK;

	for (size_t i = 0; i < birth->count; i++)
		for (size_t j = 0; !e && j < birth->cells[i].count; j++) {
			const struct dot *dot = &birth->cells[i].siblings[j].dot;

			if (is_doubted(merge, dot))
				e = vector_add(doubted, &dot->actor, dot->revision, dot->revision);
		}
	return e;
}

static enum err journal_doubted(const struct ending *ending, const struct vector *doubted,
				const struct state *old, const struct state *merged)
{
	struct vector seen = {0};
	const struct context context = {.vector = &seen};
	struct ending narrowed = *ending;
	enum err e = vector_copy(ending->seen->vector, &seen);

	narrowed.seen = &context;
	if (!e)
		e = vector_subtract(&seen, doubted);
	if (!e)
		e = journal_ended(&narrowed, old, merged);
	if (!e)
		e = journal_unseen_fields(&narrowed, old, merged);
	vector_fini(&seen);
	return e;
}

enum err returned_writes_journal(const struct merge *merge, const struct ending *ending,
				 const struct state *old, const struct state *merged)
{
	struct vector doubted = {0};
	enum err e = ERR_OK;

	/* A database that has returned always begins with a full resync. */
	for (size_t i = 0; !e && merge->session && i < old->count; i++)
		e = find_doubted(merge, &old->births[i], &doubted);
	if (!e)
		e = doubted.count ? journal_doubted(ending, &doubted, old, merged)
				  : journal_ended(ending, old, merged);
	vector_fini(&doubted);
	return e;
}
