/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/waits.h"

#include "sync/core/rules/gates.h"

#define JUDGES_ONE_IN 6 /* writes at the site */

void waits_begin(struct sim_site *site)
{
	site->gates = rules_gates(site->world->waits, bytes_of(NULL, 0));
	site->waits = true;
}

void waits_judge(struct sim_site *site, uint64_t seed)
{
	struct chance chance = chance_of(seed, 2);

	if (!site->waits || !chance_one_in(&chance, JUDGES_ONE_IN))
		return;
	if (chance_one_in(&chance, 3))
		site_reject(site);
	else
		site_let_in(site);
}

void waits_change(struct sim_site *site, uint64_t seed)
{
	const struct world *world = site->world;
	struct chance chance = chance_of(seed, 3);

	if (!site->waits)
		return;
	site->gates = rules_gates(chance_one_in(&chance, 3) ? world->rules[0] : world->waits,
				  bytes_of(NULL, 0));
	if (site->running)
		engine_exchange_rules(site->engine, world->rules[site->rule_set], site->gates);
}

/* --- clients' writes -------------------------------------------------------------------------- */

/* Whether the view took it away: the value, or the object that it belongs to. */
static bool is_taken(const struct view *before, const struct fact_set *after,
		     const struct fact *fact)
{
	const struct fact_set one = {(struct fact *)fact, 1};

	return !facts_lack(&one, &before->facts) ||
	       (facts_have_birth(&before->facts, fact->birth) &&
		!facts_have_birth(after, fact->birth));
}

/* What is known of the key beside the client's view of it. */
static const char *check_rest(const struct view *before, const struct fact_set *known,
			      const struct fact_set *after, unsigned number)
{
	for (size_t i = 0; i < known->count; i++) {
		const struct fact_set one = {&known->list[i], 1};

		if (facts_lack(&one, after) && !is_taken(before, after, &known->list[i]))
			return "it takes away what its client could not see";
	}
	for (size_t i = 0; i < after->count; i++) {
		const struct fact_set one = {&after->list[i], 1};

		if (after->list[i].write != number && facts_lack(&one, known))
			return "it brings back what waits to be taken away";
	}
	return NULL;
}

/* Else the record of the view is of a later one. */
static bool is_newest(const struct sim_site *site, const struct log_row *row)
{
	struct space_reader reader = site_reader(site);
	struct apply_row newest;
	struct arena arena;
	enum err e;

	arena_init(&arena, 64 * MIB);
	e = space_key_at(&reader, row->key, store_head(site->store), &arena, &newest);
	arena_fini(&arena);
	return !e && newest.newest_revision == row->revision;
}

/* A client that writes what is there has no fact of its own, but where each update is an object of
 * its own.  A rejection may keep the markers of earlier removals. */
bool waits_is_reject(const struct sim_site *site, unsigned key, const struct log_row *row,
		     const struct reading *reading)
{
	const struct held_key *held = &site->now.held[key];

	if (!held->rejected || row->tombstone != !held->live ||
	    row->tombstone != !reading->facts.count)
		return false;
	for (size_t i = 0; i < reading->facts.count; i++)
		if (reading->facts.list[i].write != site->world->oracle.count &&
		    !reading->facts.list[i].is_marker)
			return false;
	return row->tombstone || bytes_equal(held->value, row->value);
}

const char *waits_check_write(struct sim_site *site, unsigned key, const struct log_row *row,
			      const struct written *written, const struct reading *reading)
{
	const struct held_key *held = &site->now.held[key];
	struct view after;
	const char *wrong = NULL;

	if (waits_is_reject(site, key, row, reading)) {
		struct written anew = {
			.value = row->value, .deleted = row->tombstone, .number = written->number};

		return check_write(&anew, &held->facts, &reading->facts);
	}
	/* Several rows of one turn: what clients knew in between cannot be read any more. */
	if (!held->view.is_known)
		return NULL;
	if (!held->view.waits)
		return check_write(written, &held->facts, &reading->facts);
	world_count(site->world, SEEN_WAITED);
	read_view(site, key, row->revision, &after);
	if (after.is_known && after.waits && is_newest(site, row))
		wrong = check_write(written, &held->view.facts, &after.facts);
	facts_fini(&after.facts);
	/* An approval that changes no value writes no row, and may be in the same commit. */
	if (held->approved && !after.waits && !check_write(written, &held->facts, &reading->facts))
		return NULL;
	return wrong ? wrong
		     : check_rest(&held->view, &held->facts, &reading->facts, written->number);
}

/* --- what is shown ---------------------------------------------------------------------------- */

static void check_key(struct sim_site *site, unsigned key)
{
	const struct held_key *held = &site->now.held[key];
	const struct fact_set *facts = held->view.waits ? &held->view.facts : &held->facts;
	const char *wrong = NULL;

	if (held->live != (facts->count > 0))
		wrong = held->live ? "it is gone" : "it is there";
	else if (held->live)
		wrong = check_shown(site->world->keys[key].kind, held->value, facts);
	if (wrong)
		world_fail(site->world, "I21", "%s: %s, which %s, is not shown as it should be: %s",
			   site_name(site), site->world->keys[key].text,
			   held->view.waits ? "waits for a person" : "waits for nobody", wrong);
}

void waits_look(struct sim_site *site)
{
	for (unsigned key = 0; key < site->world->key_count; key++) {
		struct held_key *held = &site->now.held[key];

		if (!site->world->keys[key].travels ||
		    site->world->keys[key].circle != site->circle)
			continue;
		facts_fini(&held->view.facts);
		read_view(site, key, 0, &held->view);
		held->approved &= held->view.waits;
		held->rejected &= held->view.waits;
		if (!held->view.is_known || !held->due)
			continue;
		check_key(site, key);
		if (held->view.is_stopped)
			world_count(site->world, SEEN_STOPPED);
	}
}
