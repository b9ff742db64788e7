/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/listed.h"

#include "sync/core/engine/key_report.h"
#include "sync/core/ledger/journal.h"
#include "sync/core/ledger/siblings.h"
#include "sync/core/merge/choice.h"
#include "sync/core/merge/removal.h"

struct search {
	struct bytes key;
	struct thing_path path;
	const struct field_value *wanted;
	bool is_found;
	/* Of the object whose entries the search is reading in the journal. */
	uint8_t revision[sizeof(int64_t)];
	bool is_whole;
	bool has_field;
};

static struct search search_of(const struct sim_site *site, unsigned key,
			       const struct field_value *wanted)
{
	const struct sim_key *about = &site->world->keys[key];

	return (struct search){.key = bytes_of_string(about->text),
			       .path = thing_path(about->kind, wanted->field),
			       .wanted = wanted};
}

static void require(const struct sim_site *site, enum err e)
{
	if (e)
		world_fail(site->world, "host", "%s: its conflicts cannot be read: %s",
			   site_name(site), err_name(e));
}

static bool is_field(const struct search *search, const struct column_id *id)
{
	return id->part != PART_TYPE && id->part != PART_ORDER &&
	       bytes_equal(id->field, bytes_of_string(search->path.field)) &&
	       bytes_equal(id->sub, bytes_of_string(search->path.sub)) &&
	       bytes_equal(id->entry, bytes_of_string(search->path.entry));
}

static bool is_value(const struct search *search, const struct sibling *sibling, bool is_removal)
{
	const struct field_value *wanted = search->wanted;

	return wanted->value ? thing_piece_has(sibling->value, wanted->field, wanted->value)
			     : is_removal;
}

/* --- open conflicts --------------------------------------------------------------------------- */

static bool has_rival(const struct search *search, const struct choices *choices)
{
	for (size_t i = 0; i < choices->count; i++) {
		const struct choice *choice = &choices->list[i];

		if (choice->quiet || !is_field(search, choice->id))
			continue;
		for (size_t j = 0; j < choice->count; j++)
			if (is_value(search, choice->rivals[j].sibling,
				     choice->rivals[j].is_absent))
				return true;
	}
	return false;
}

static bool birth_has_value(const struct search *search, const struct birth *birth)
{
	for (size_t i = 0; i < birth->count; i++)
		for (size_t j = 0; j < birth->cells[i].count; j++)
			if (is_field(search, &birth->cells[i].id) &&
			    is_value(search, &birth->cells[i].siblings[j], false))
				return true;
	return false;
}

/* An object that has lost its name to another one is listed as a whole. */
static bool has_hidden_object(const struct search *search, const struct state *state,
			      const struct choices *choices)
{
	for (size_t i = 0; i < state->count; i++)
		if (!bytes_equal(state->births[i].uid, choices->shown->uid) &&
		    birth_has_value(search, &state->births[i]))
			return true;
	return false;
}

bool listed_as_open(const struct sim_site *site, unsigned key, const struct field_value *wanted)
{
	struct search search = search_of(site, key, wanted);
	struct space_reader reader = site_reader(site);
	struct key_report report;
	struct choices choices;
	struct scope *scope;
	struct bytes record;
	struct arena arena;

	arena_init(&arena, KEY_ARENA_BYTES);
	require(site, engine_scope(site->engine, &scope));
	require(site,
		record_get(&reader, record_of_key(RECORD_SIBLINGS, search.key), &arena, &record));
	require(site, engine_report_key(site->engine, &reader, scope, search.key, &arena, &report));
	require(site, state_choices(&report.state, &report.policy.policy, &arena, &choices));
	if (record.size && record.data[0] == SIBLINGS_OPEN && choices_conflict(&choices))
		search.is_found = has_rival(&search, &choices) ||
				  has_hidden_object(&search, &report.state, &choices);
	scope_free(scope);
	arena_fini(&arena);
	return search.is_found;
}

/* --- the journal ------------------------------------------------------------------------------ */

/* An object that was saved as a whole preserves a removal by lacking the field. */
static void end_object(struct search *search)
{
	search->is_found |= !search->wanted->value && search->is_whole && !search->has_field;
	search->is_whole = search->has_field = false;
}

/* The entries of one object have one revision, and begin with the type. */
static void note_object(struct search *search, struct bytes name, const struct journal_entry *entry)
{
	if (entry->id.part == PART_TYPE ||
	    memcmp(search->revision, name.data, sizeof search->revision) != 0)
		end_object(search);
	memcpy(search->revision, name.data, sizeof search->revision);
	search->has_field |= is_field(search, &entry->id);
	if (bytes_equal(entry->id.sub, BYTES_LITERAL("uid")))
		search->is_whole = thing_piece_has_uid(entry->sibling.value, search->wanted->uid);
}

static bool find_entry(void *context, struct bytes name, struct bytes value)
{
	struct search *search = context;
	struct journal_entry entry;

	if (!journal_decode(value, &entry) || !bytes_equal(entry.key, search->key) ||
	    journal_entry_is_void(&entry))
		return true;
	/* A value that a restored site has sent again is reported in place of its removal. */
	if (journal_entry_is_resent(&entry)) {
		search->is_found = !search->wanted->value &&
				   (entry.id.part == PART_TYPE || is_field(search, &entry.id));
	} else {
		note_object(search, name, &entry);
		search->is_found |= !column_is_account(&entry.id) && is_field(search, &entry.id) &&
				    is_value(search, &entry.sibling, removal_is_marker(&entry.id));
	}
	return !search->is_found;
}

bool listed_in_journal(const struct sim_site *site, unsigned key, const struct field_value *wanted)
{
	struct search search = search_of(site, key, wanted);
	struct space_reader reader = site_reader(site);

	require(site,
		engine_records(&reader, RECORD_JOURNAL, bytes_of(NULL, 0), find_entry, &search));
	end_object(&search);
	return search.is_found;
}
