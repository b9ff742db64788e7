/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/kept.h"

#include "sync/core/ledger/journal.h"
#include "tests/sim/edits.h"
#include "tests/sim/machines.h"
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

void kept_note_merge(const struct sim_site *site, unsigned key, const struct fact_set *merged)
{
	if (site->is_hub || topology_has_third(site->world, site->circle))
		return;
	for (size_t i = 0; i < merged->count; i++)
		if (!has_value(&site->world->keys[key].delivered, &merged->list[i]))
			facts_put(&site->world->keys[key].delivered, &merged->list[i]);
}

void kept_note_set_back(const struct sim_site *site)
{
	struct world *world = site->world;

	edits_note_set_back(site);
	for (unsigned key = 0; key < world->key_count; key++)
		if (world->keys[key].circle == site->circle &&
		    (!site->is_hub || topology_has_third(world, site->circle))) {
			facts_fini(&world->keys[key].delivered);
			world->keys[key].delivered = (struct fact_set){0};
		}
	for (unsigned i = 0; i < world->oracle.count; i++)
		if (world->oracle.writes[i].site == site->number ||
		    (world->keys[world->oracle.writes[i].key].circle == site->circle &&
		     topology_has_third(world, site->circle)))
			known_add(&world->set_back, i);
}

/* Clears the key if the entry reports it. */
static bool find_report(void *context, struct bytes name, struct bytes value)
{
	struct journal_entry entry;
	struct bytes *key = context;

	(void)name;
	if (journal_decode(value, &entry) && journal_entry_is_resent(&entry) &&
	    bytes_equal(entry.key, *key))
		key->size = 0;
	return key->size;
}

void kept_check_return(const struct sim_site *site, unsigned key, const struct fact_set *merged)
{
	const struct oracle *oracle = &site->world->oracle;
	struct bytes name = bytes_of_string(site->world->keys[key].text);
	struct space_reader reader = site_reader(site);

	if (site->now.held[key].facts.count || site->world->keys[key].is_event)
		return;
	for (unsigned i = 0; name.size && i < oracle->count; i++) {
		const struct sim_write *write = &oracle->writes[i];

		if (!write->alias || !facts_have_birth(merged, write->alias - 1) ||
		    !known_has(&site->now.known, i) ||
		    known_has(&site->now.known, write->alias - 1) ||
		    memcmp(&write->actor.site, &oracle->writes[write->alias - 1].actor.site,
			   SITE_BYTES) != 0)
			continue;
		if (records_scan(&reader, RECORD_JOURNAL, find_report, &name) || name.size)
			world_fail(site->world, "I4", "%s: %s is back without a report",
				   site_name(site), site->world->keys[key].text);
	}
}

/* A machine that is away may still have a value that the others have lost. */
static const struct fact_set *final_facts(const struct world *world, unsigned key)
{
	unsigned i = 0;

	while (world->sites[i]->circle != world->keys[key].circle ||
	       machines_is_away(world->sites[i]))
		i++;
	return &world->sites[i]->now.held[key].facts;
}

static void check_write_is_kept(struct world *world, const struct sim_write *write,
				bool is_set_back, const struct fact_set *journals)
{
	const struct sim_site *site = world->sites[write->site];
	const struct sim_key *key = &world->keys[write->key];

	for (size_t i = 0; i < write->made.count; i++) {
		const struct fact *fact = &write->made.list[i];

		if (fact->is_marker) /* I27 covers removals. */
			continue;
		if (is_set_back && !(site->is_hub && has_value(&key->delivered, fact)))
			continue;
		if (has_value(final_facts(world, write->key), fact) ||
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

			if (write->key == key && !write->is_retold && !world->keys[key].is_undone)
				check_write_is_kept(world, write, known_has(&world->set_back, i),
						    &journals);
		}
		facts_fini(&journals);
	}
}
