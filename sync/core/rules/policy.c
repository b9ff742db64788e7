/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/codec/peek.h"
#include "sync/core/rules/internal.h"

#include <stdlib.h>

/* --- the view --------------------------------------------------------------------------------- */

static int by_site(const void *site, const void *known)
{
	return memcmp(site, &((const struct rules_site *)known)->site, SITE_BYTES);
}

bool view_is_cloud(const struct rules_view *view, const struct site *site)
{
	const struct rules_site *known = NULL;

	if (view->site_count)
		known = bsearch(site, view->sites, view->site_count, sizeof(*known), by_site);
	return known && known->cloud;
}

/* --- the key ---------------------------------------------------------------------------------- */

void rules_subject_by(const struct rules_view *view, struct bytes key, const struct rule *rule,
		      struct rules_subject *ret_subject)
{
	struct rules_subject subject = {
		.view = view, .rule = rule, .key = rules_key_of(view->rules, key)};

	subject.said = rules_namespace_of(view->rules, subject.key.namespace);
	*ret_subject = subject;
}

void rules_subject_of(const struct rules_view *view, struct bytes key,
		      struct rules_subject *ret_subject)
{
	rules_subject_by(view, key, rules_find(view->rules, key), ret_subject);
}

/* Whether a column ends in this text, as a text of any encoding: between quotes, or behind its
 * length. */
static bool says(struct bytes column, struct bytes text)
{
	bool quoted = column.size && column.data[column.size - 1] == '"';
	uint8_t before;

	column.size -= quoted;
	if (column.size <= text.size ||
	    memcmp(column.data + column.size - text.size, text.data, text.size) != 0)
		return false;
	before = column.data[column.size - text.size - 1];
	return quoted ? before == '"' : before == text.size || before == (0x40 | text.size);
}

static bool cell_excepted(const struct rule *rule, const struct cell *cell)
{
	if (!bytes_equal(cell->id.field, BYTES_LITERAL("type")) || cell->id.sub.size)
		return false;
	for (size_t i = 0; i < cell->count; i++)
		for (size_t j = 0; j < rule->except_type_count; j++)
			if (says(cell->siblings[i].value, rule->except_types[j]))
				return true;
	return false;
}

static bool is_excepted(const struct rule *rule, const struct state *state)
{
	for (size_t i = 0; rule->except_type_count && i < state->count; i++)
		for (size_t j = 0; j < state->births[i].count; j++)
			if (cell_excepted(rule, &state->births[i].cells[j]))
				return true;
	return false;
}

enum rules_flow rules_flow(const struct rules_subject *subject, const struct state *state)
{
	const struct rules_namespace *said = subject->said;
	enum rules_flow flow = subject->rule->flow;

	if (state && is_excepted(subject->rule, state))
		return FLOW_NEVER;
	if (!said || !said->has_flow || flow == FLOW_NEVER)
		return flow;
	/* What only goes up is observed at the site: there is nothing to send down. */
	return flow == FLOW_UP && said->flow != FLOW_NEVER ? flow : said->flow;
}

bool rules_keeps(const struct rules *rules, struct bytes key, const struct rule *rule)
{
	const struct rules_namespace *said;

	if (rule->flow == FLOW_NEVER || !rules->namespace_count)
		return rule->flow == FLOW_NEVER;
	said = rules_namespace_of(rules, rules_key_of(rules, key).namespace);
	return said && said->has_flow && said->flow == FLOW_NEVER;
}

/* --- facts ------------------------------------------------------------------------------------ */

static void set_owner(const struct rules_view *view, struct bytes text, struct facts *facts)
{
	struct bytes name;
	enum rules_owner owner = rules_owner_of(text, &name);

	if (owner == OWNER_NAMED && bytes_equal(name, view->twin))
		owner = OWNER_SITE;
	if (owner == OWNER_NONE || owner == OWNER_NAMED)
		return;
	facts->owner = (int)owner;
}

void subject_set_owner(const struct rules_subject *subject, struct facts *facts)
{
	const struct rules_namespace *said = subject->said;

	if (!said)
		return;
	if (said->owner == OWNER_NAMED)
		set_owner(subject->view, said->owner_name, facts);
	else if (said->owner != OWNER_NONE)
		facts->owner = (int)said->owner;
	else if (said->home_name.size && bytes_equal(said->home_name, subject->view->twin))
		facts->owner = OWNER_SITE; /* `home: NAME` is a synonym of `owner: NAME`. */
}

/* --- ranks ------------------------------------------------------------------------------------ */

static int rank_winner(const struct rules_subject *subject, const struct facts *facts,
		       enum rules_winner winner, const struct site *site)
{
	bool cloud = view_is_cloud(subject->view, site);

	switch (winner) {
	case WINNER_CREATOR:
		if (is_same_site(&facts->creator, site))
			return 2;
		return view_is_cloud(subject->view, &facts->creator) == cloud;
	case WINNER_SITE:
	case WINNER_HOME:
		return !cloud;
	case WINNER_OWNER:
	case WINNER_CLOUD:
		return cloud ? 2 : 0;
	case WINNER_LWW:
		break;
	}
	return 0;
}

static int rank_owned(const struct rules_subject *subject, const struct facts *facts,
		      enum rules_winner winner, const struct site *site)
{
	switch ((enum rules_owner)facts->owner) {
	case OWNER_CLOUD:
		return rank_winner(subject, facts, WINNER_CLOUD, site);
	case OWNER_SITE:
		return rank_winner(subject, facts, WINNER_SITE, site);
	case OWNER_LWW:
		return 0;
	case OWNER_NAMED:
	case OWNER_NONE:
		break;
	}
	return rank_winner(subject, facts, winner, site);
}

static int rank_column(const struct policy *policy, const struct facts *facts,
		       const struct column_id *id, const struct actor *actor)
{
	const struct rules_subject *subject = policy->context;
	enum rules_winner winner = rule_column(subject->rule, id)->winner;

	/* No owner overrides what the site observes. */
	if (winner == WINNER_HOME || winner == WINNER_SITE)
		return rank_winner(subject, facts, winner, &actor->site);
	return rank_owned(subject, facts, winner, &actor->site);
}

/* The annotation has no say here: each birth has its own. */
static int rank_birth(const struct policy *policy, const struct birth *birth)
{
	const struct rules_subject *subject = policy->context;
	struct facts facts = {0};

	subject_set_owner(subject, &facts);
	return rank_owned(subject, &facts, subject->rule->identity, &birth->dot.actor.site);
}

/* --- the object's own annotation -------------------------------------------------------------- */

static bool is_annotation(const struct column_id *id)
{
	return id->part == PART_ENTRY && bytes_equal(id->field, BYTES_LITERAL("metadata")) &&
	       bytes_equal(id->sub, BYTES_LITERAL("annotations")) &&
	       bytes_equal(id->entry, BYTES_LITERAL(RULES_OWNER_ANNOTATION));
}

/* Which sibling of the annotation counts is decided without it. */
static enum err look_at_annotation(const struct policy *policy, const struct state *state,
				   struct bytes uid, struct arena *arena, struct facts *facts)
{
	const struct rules_subject *subject = policy->context;
	struct judge judge = {policy, *facts};
	const struct sibling *best = NULL;
	const struct column_id *id = NULL;
	struct bytes text;
	enum err e;

	for (size_t i = 0; i < state->count; i++)
		for (size_t j = 0;
		     bytes_equal(state->births[i].uid, uid) && j < state->births[i].count; j++) {
			const struct cell *cell = &state->births[i].cells[j];

			for (size_t k = 0; is_annotation(&cell->id) && k < cell->count; k++)
				if (!best || sibling_compare(&judge, &cell->id, &cell->siblings[k],
							     best) > 0) {
					best = &cell->siblings[k];
					id = &cell->id;
				}
		}
	if (!best)
		return ERR_OK;
	e = peek_entry(peek_metadata_format(id), best->value, arena, &text);
	if (!e)
		set_owner(subject->view, text, facts);
	return e;
}

static enum err look(const struct policy *policy, const struct state *state,
		     const struct birth *best, struct arena *arena, struct facts *ret_facts)
{
	const struct rules_subject *subject = policy->context;

	ret_facts->creator = best->dot.actor.site;
	subject_set_owner(subject, ret_facts);
	return look_at_annotation(policy, state, best->uid, arena, ret_facts);
}

void rules_policy(const struct rules_subject *subject, struct policy *ret_policy)
{
	*ret_policy = (struct policy){
		.context = subject,
		.look = look,
		.rank = rank_column,
		.rank_birth = rank_birth,
		.update_wins = subject->rule->existence == EXISTENCE_UPDATE_WINS,
		.atomic = subject->rule->atomic,
		.writes_fields = subject->rule->writes_fields,
	};
}
