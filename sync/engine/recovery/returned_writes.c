/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/engine/recovery/returned_writes.h"

#include "sync/ledger/loss_record.h"

/* --- writes that the other side has never applied --------------------------------------------- */

struct narrowing {
	const struct side *holder;
	const struct state *state;
	struct context *context;
	struct vector *room;
};

/* A side that lacks one write of a key also lacks the later ones of the same actor. */
static enum err cut_before(const struct narrowing *narrowing, const struct dot *dot)
{
	struct context *context = narrowing->context;
	enum err e = context->vector == narrowing->room
			     ? ERR_OK
			     : vector_copy(context->vector, narrowing->room);

	if (e)
		return e;
	vector_cut(narrowing->room, &dot->actor, dot->revision - 1);
	context->vector = narrowing->room;
	return ERR_OK;
}

static bool is_claimed_in_doubt(const struct narrowing *narrowing, const struct dot *dot)
{
	const struct vector *vector = narrowing->context->vector;

	return loss_record_is_doubted(vector, dot) && vector_has(vector, dot);
}

static bool has_replaced_birth(const struct narrowing *narrowing)
{
	for (size_t i = 0; i < narrowing->state->count; i++) {
		const struct dot *dot = &narrowing->state->births[i].dot;

		if (!state_birth(narrowing->holder->state, dot) &&
		    context_has(narrowing->holder->context, dot))
			return true;
	}
	return false;
}

static bool has_replaced_value(const struct narrowing *narrowing, const struct cell *held,
			       const struct cell *other)
{
	for (size_t i = 0; i < other->count; i++)
		if (!cell_has(held, &other->siblings[i].dot) &&
		    context_has(narrowing->holder->context, &other->siblings[i].dot))
			return true;
	return false;
}

static enum err narrow_cell(const struct narrowing *narrowing, const struct cell *held,
			    const struct birth *other_birth)
{
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < held->count; i++) {
		const struct dot *dot = &held->siblings[i].dot;
		const struct cell *other;

		if (!is_claimed_in_doubt(narrowing, dot))
			continue;
		other = birth_cell(other_birth, &held->id);
		if (other && !cell_has(other, dot) && has_replaced_value(narrowing, held, other))
			e = cut_before(narrowing, dot);
	}
	return e;
}

enum err returned_writes_narrow(const struct side *holder, const struct state *state,
				struct context *context, struct vector *room)
{
	const struct narrowing narrowing = {holder, state, context, room};
	enum err e = ERR_OK;

	for (size_t i = 0; !e && state->count && i < holder->state->count; i++) {
		const struct birth *held = &holder->state->births[i];
		const struct birth *other = state_birth(state, &held->dot);

		if (!other && is_claimed_in_doubt(&narrowing, &held->dot) &&
		    has_replaced_birth(&narrowing))
			e = cut_before(&narrowing, &held->dot);
		for (size_t j = 0; !e && other && j < held->count; j++)
			e = narrow_cell(&narrowing, &held->cells[j], other);
	}
	return e;
}

/* --- the others ------------------------------------------------------------------------------- */

static enum err find_doubted(const struct merge *merge, const struct birth *birth,
			     struct vector *doubted)
{
	enum err e = ERR_OK;

	for (size_t i = 0; i < birth->count; i++)
		for (size_t j = 0; !e && j < birth->cells[i].count; j++) {
			const struct dot *dot = &birth->cells[i].siblings[j].dot;

			if (loss_record_is_doubted(merge->sender, dot) &&
			    !loss_record_is_doubted(&merge->local, dot))
				e = vector_add(doubted, &dot->actor, dot->revision, dot->revision);
		}
	return e;
}

static enum err journal_doubted(const struct ending *ending, const struct vector *doubted,
				const struct state *old, const struct state *merged)
{
	struct vector seen = {0};
	const struct context context = {.vector = &seen, .session = ending->seen->session};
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
