/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/kept.h"

#include "tests/sim/reading.h"
#include "tests/sim/topology.h"

static bool has_value(const struct fact_set *facts, const struct fact *fact)
{
	for (size_t i = 0; i < facts->count; i++)
		if (facts->list[i].column == fact->column && facts->list[i].value == fact->value)
			return true;
	return false;
}

void kept_note_write(const struct sim_site *site, unsigned key, const struct log_row *row)
{
	const struct held_key *held = &site->now.held[key];
	struct fact_set seen = {0}, written = {0};

	if (held->live)
		read_values(held->value, &seen);
	if (!row->tombstone)
		read_values(row->value, &written);
	for (size_t i = 0; i < seen.count; i++)
		if (!has_value(&written, &seen.list[i]))
			facts_put(&site->world->keys[key].overwritten, &seen.list[i]);
	facts_fini(&seen);
	facts_fini(&written);
}

void kept_note_set_back(const struct sim_site *site)
{
	struct world *world = site->world;

	for (unsigned i = 0; i < world->oracle.count; i++)
		if (world->oracle.writes[i].site == site->number ||
		    !topology_has_twins(world->plan->topology))
			known_add(&world->set_back, i);
}

static void check_write_is_kept(struct world *world, const struct sim_write *write,
				const struct fact_set *journals)
{
	const struct sim_site *site = world->sites[write->site];
	const struct sim_key *key = &world->keys[write->key];

	for (size_t i = 0; i < write->made.count; i++) {
		const struct fact *fact = &write->made.list[i];

		if (has_value(&site->now.held[write->key].facts, fact) ||
		    has_value(&key->overwritten, fact) || is_void_type(fact))
			continue;
		if (!has_value(journals, fact))
			world_fail(world, "I22",
				   "a value of %s, written at %s:%lld, is gone: no client that saw"
				   " it overwrote it, and no journal has it",
				   key->text, site_name(site), (long long)write->revision);
		world_count(world, SEEN_JOURNALED);
	}
}

void kept_check(struct world *world)
{
	for (unsigned key = 0; key < world->key_count; key++) {
		struct fact_set journals = {0};

		for (unsigned i = 0; i < world->site_count; i++)
			read_journal(world->sites[i], key, &journals);
		for (unsigned i = 0; i < world->oracle.count; i++) {
			const struct sim_write *write = &world->oracle.writes[i];

			if (write->key == key && !write->is_retold && !world->keys[key].is_undone &&
			    !known_has(&world->set_back, i))
				check_write_is_kept(world, write, &journals);
		}
		facts_fini(&journals);
	}
}
