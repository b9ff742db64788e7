/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/versions.h"

#include "shim/base/list.h"

/* A policy under which the writes of one actor win. */
struct biased_policy {
	struct key_policy rule;
	struct actor winner;
};

static int rank_winner(const struct policy *policy, const struct facts *facts,
		       const struct column_id *id, const struct actor *actor)
{
	(void)facts;
	(void)id;
	return !actor_compare(actor,
			      &container_of(policy, struct biased_policy, rule.policy)->winner);
}

/* A write of a whole object writes its type, so the siblings of the type are its versions. */
static const struct cell *find_versions(const struct birth *birth)
{
	for (size_t i = 0; i < birth->count; i++)
		if (birth->cells[i].id.part == PART_TYPE && birth->cells[i].count > 1)
			return &birth->cells[i];
	return NULL;
}

enum err versions_visit(const struct scope *scope, struct bytes key, const struct state *state,
			version_fn *fn, void *context)
{
	struct biased_policy biased;
	struct policy *policy = &biased.rule.policy;
	const struct cell *versions = NULL;
	struct visible winner, other;
	struct arena arena, scratch;
	enum err e;

	scope_policy(scope, key, &biased.rule);
	if (state->count && policy->atomic)
		versions = find_versions(state_shown_birth(state, policy));
	if (!versions)
		return ERR_OK;
	arena_init(&arena, KEY_ARENA_BYTES);
	arena_init(&scratch, KEY_ARENA_BYTES);
	e = state_visible(state, policy, &arena, &winner);
	policy->look = NULL;
	policy->rank = rank_winner;
	for (size_t i = 0; !e && i < versions->count; i++) {
		arena_reset(&scratch);
		biased.winner = versions->siblings[i].dot.actor;
		e = state_visible(state, policy, &scratch, &other);
		if (!e)
			e = fn(context,
			       (struct shown[]){visible_shown(&winner), visible_shown(&other)},
			       &scratch);
	}
	arena_fini(&arena);
	arena_fini(&scratch);
	return e;
}
