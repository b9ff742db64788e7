/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/edits.h"

#include "sync/core/ledger/scope.h"
#include "sync/core/ledger/stamper.h"
#include "tests/sim/listed.h"
#include "tests/sim/machines.h"
#include "tests/sim/topology.h"

#include <stdlib.h>

struct edit {
	unsigned write; /* in the oracle */
	unsigned key;
	struct field_value set;
	unsigned replaced_by; /* the first write whose client saw it; WRITES_MAX: none */
	bool is_delivered;    /* It was made in a twin, and the site has received it. */
	bool is_only_at_site; /* ... and the twin was restored or purged since. */
	bool is_exempt;
	bool is_atomic;	     /* Its rule was `atomic`. */
	bool is_repeated;    /* It is an unchanged label, which only that rule has written again. */
	bool is_reborn;	     /* A client saw it, and kept it in a write that was a new birth. */
	bool has_stale_peer; /* A server was restored since, and may have lost it. */
};

static const struct sim_write *write_of(const struct world *world, const struct edit *edit)
{
	return &world->oracle.writes[edit->write];
}

/* An object that does not exist has no fields. */
static struct thing thing_of(const struct sim_site *site, unsigned key, bool is_live,
			     struct bytes value)
{
	const struct sim_key *about = &site->world->keys[key];
	struct thing thing = {.kind = about->kind};

	if (is_live && !thing_read(about->kind, value, &thing))
		world_fail(site->world, "I5", "%s: %s cannot be read", site_name(site),
			   about->text);
	return thing;
}

/* --- what clients do -------------------------------------------------------------------------- */

static struct key_policy policy_of(const struct sim_site *site, unsigned key)
{
	struct key_policy policy;

	scope_policy(site->stamper->scope, bytes_of_string(site->world->keys[key].text), &policy);
	return policy;
}

static struct edit *add_edit(const struct sim_site *site, unsigned key, struct field_value set)
{
	struct world *world = site->world;

	world->edits = realloc(world->edits, (world->edit_count + 1) * sizeof(*world->edits));
	assert(world->edits);
	world->edits[world->edit_count] = (struct edit){
		.write = world->oracle.count,
		.key = key,
		.set = set,
		.replaced_by = WRITES_MAX,
		.is_atomic = policy_of(site, key).policy.atomic,
	};
	return &world->edits[world->edit_count++];
}

/* Under this rule, each write is a new birth, and so a change of every label. */
static bool is_update_wins(const struct sim_site *site, unsigned key)
{
	struct key_policy policy = policy_of(site, key);

	return policy.policy.update_wins &&
	       !(policy.subject.rule->may_delete_win && site->stamper->peer_merges_nodes);
}

/* A client cannot tell equal values apart, so it has seen every earlier edit with this result. */
static void note_seen(const struct sim_site *site, unsigned key, struct field_value seen,
		      bool is_kept)
{
	struct world *world = site->world;

	for (size_t i = 0; i < world->edit_count; i++) {
		struct edit *edit = &world->edits[i];

		if (edit->key != key || edit->set.field != seen.field ||
		    edit->set.value != seen.value)
			continue;
		if (is_kept)
			edit->is_reborn |= is_update_wins(site, key);
		else if (edit->replaced_by == WRITES_MAX)
			edit->replaced_by = world->oracle.count;
	}
}

/* The end of an object fulfills the removals that its server has, also if they had lost.  A later
 * object can have the same UID, and the field. */
static void note_end(const struct sim_site *site, unsigned key, uint32_t uid)
{
	struct world *world = site->world;

	for (size_t i = 0; i < world->edit_count; i++) {
		struct edit *edit = &world->edits[i];

		if (edit->key == key && !edit->set.value && edit->set.uid == uid &&
		    edit->replaced_by == WRITES_MAX && known_has(&site->now.known, edit->write))
			edit->replaced_by = world->oracle.count;
	}
}

/* Whether a gate has refused another value of the label, which this server's write overrules. */
static bool overrules_refused(const struct sim_site *site, unsigned key, struct field_value label)
{
	const struct fact_set *facts = &site->now.held[key].facts;

	for (size_t i = 0; site_is_gated(site, key) && i < site->world->edit_count; i++) {
		const struct edit *edit = &site->world->edits[i];

		if (edit->key != key || edit->set.field != label.field ||
		    edit->set.value == label.value ||
		    (edit->replaced_by != WRITES_MAX &&
		     known_has(&site->now.known, edit->replaced_by)))
			continue;
		for (size_t j = 0; j < facts->count; j++)
			if (facts->list[j].write == edit->write)
				return true;
	}
	return false;
}

/* Whether the write replaces several births with one of its own. */
static bool joins_births(const struct sim_site *site, unsigned key, const struct fact_set *after)
{
	const struct fact_set *before = &site->now.held[key].facts;

	return before->count && before->list->birth != before->list[before->count - 1].birth &&
	       facts_have_birth(after, site->world->oracle.count);
}

/* In these cases, a write also writes a label that its client has not changed. */
static void note_kept_label(const struct sim_site *site, unsigned key, struct field_value label,
			    const struct fact_set *after)
{
	bool is_change = is_update_wins(site, key) || joins_births(site, key, after) ||
			 overrules_refused(site, key, label);
	struct edit *edit;

	if (!is_change && !policy_of(site, key).policy.atomic)
		return;
	edit = add_edit(site, key, label);
	edit->is_exempt = true;
	edit->is_repeated = !is_change;
}

void edits_note_write(const struct sim_site *site, unsigned key, const struct log_row *row,
		      const struct fact_set *facts)
{
	const struct held_key *held = &site->now.held[key];
	struct thing seen = thing_of(site, key, held->live, held->value);
	struct thing written = thing_of(site, key, !row->tombstone, row->value);
	bool is_same_object = held->live && !row->tombstone && seen.uid == written.uid;

	if (held->live && !is_same_object)
		note_end(site, key, seen.uid);
	for (enum thing_field field = 0; field < THING_FIELDS; field++) {
		uint32_t before = thing_get(&seen, field), after = thing_get(&written, field);
		struct field_value set = {written.uid, field, after};
		bool is_kept = is_same_object && before == after;

		if (held->live)
			note_seen(site, key, (struct field_value){seen.uid, field, before},
				  is_kept);
		if (is_kept && after && field < THING_FIELD_NOTE)
			note_kept_label(site, key, set, facts);
		if (is_kept || (!after && !is_same_object))
			continue;
		add_edit(site, key, set);
		world_tell(site->world, "      %s:%lld %s field %u: %u to %u", site_name(site),
			   (long long)row->revision, site->world->keys[key].text, field, before,
			   after);
	}
}

/* The operator has seen the pending removals.  Rejected values must still be in the journal. */
void edits_note_reject(const struct sim_site *site, unsigned key)
{
	struct world *world = site->world;
	struct known known = site->now.known;

	site_add_stored(site, key, &known);
	for (size_t i = 0; i < world->edit_count; i++) {
		struct edit *edit = &world->edits[i];

		if (edit->key == key && !edit->set.value && edit->replaced_by == WRITES_MAX &&
		    known_has(&known, edit->write))
			edit->replaced_by = world->oracle.count - 1;
	}
}

/* --- restores --------------------------------------------------------------------------------- */

void edits_note_merge(const struct sim_site *site, unsigned key, const struct fact_set *merged)
{
	struct world *world = site->world;

	for (size_t i = 0; !site->is_hub && i < world->edit_count; i++) {
		struct edit *edit = &world->edits[i];
		const struct sim_write *write = write_of(world, edit);

		if (edit->key == key && world->sites[write->site]->is_hub && write->made.count &&
		    !facts_lack(&write->made, merged))
			edit->is_delivered = true;
	}
}

void edits_note_set_back(const struct sim_site *site)
{
	struct world *world = site->world;
	bool has_third = topology_has_third(world, site->circle);

	for (size_t i = 0; i < world->edit_count; i++) {
		struct edit *edit = &world->edits[i];
		bool is_own = write_of(world, edit)->site == site->number;

		if (world->keys[edit->key].circle != site->circle)
			continue;
		if (has_third || (is_own && !edit->is_delivered) ||
		    (!site->is_hub && edit->is_only_at_site))
			edit->is_exempt = true;
		edit->has_stale_peer = true;
		edit->is_only_at_site |= is_own;
		edit->is_delivered &= site->is_hub;
	}
}

/* --- the invariant ---------------------------------------------------------------------------- */

static bool is_effective(const struct edit *edit, const struct thing *shown)
{
	return thing_get(shown, edit->set.field) == edit->set.value ||
	       (!edit->set.value && shown->uid != edit->set.uid);
}

/* The documented exception: a label stays if one write removes it and a concurrent one changes it.
 * After a restore, both can be writes of the same server. */
static bool is_changed_label(const struct world *world, const struct edit *removal,
			     const struct thing *shown)
{
	const struct sim_write *remover = write_of(world, removal);

	if (removal->set.value || removal->set.field >= THING_FIELD_NOTE)
		return false;
	for (size_t i = 0; i < world->edit_count; i++) {
		const struct edit *change = &world->edits[i];

		if (change->key != removal->key || change->set.field != removal->set.field ||
		    !is_effective(change, shown) || !change->set.value)
			continue;
		/* Two atomic writes are whole versions, so the loser must be listed. */
		if (change->is_repeated && removal->is_atomic)
			continue;
		if (change->replaced_by > removal->write ||
		    !known_has(&remover->context, change->write))
			return true;
	}
	return false;
}

/* A new birth drops a marker that the peer has received, and a label has none.  A restored server
 * or a further machine that lacks the removal can then bring the field back, as if it added it. */
static bool is_forgotten_removal(const struct world *world, const struct edit *edit)
{
	if (edit->set.value)
		return false;
	if (topology_has_third(world, world->keys[edit->key].circle))
		return edit->is_reborn || edit->set.field < THING_FIELD_NOTE;
	return edit->is_reborn && edit->has_stale_peer;
}

static bool is_listed(const struct world *world, const struct edit *edit)
{
	for (unsigned i = 0; i < world->site_count; i++) {
		const struct sim_site *site = world->sites[i];

		if (site->circle != world->keys[edit->key].circle)
			continue;
		if (listed_in_journal(site, edit->key, &edit->set) ||
		    (!machines_is_away(site) && listed_as_open(site, edit->key, &edit->set)))
			return true;
	}
	return false;
}

static struct thing effective_thing(const struct world *world, unsigned key)
{
	struct sim_site *const *site = world->sites;

	while ((*site)->circle != world->keys[key].circle || machines_is_away(*site))
		site++;
	return thing_of(*site, key, (*site)->now.held[key].live, (*site)->now.held[key].value);
}

static void check_edit(struct world *world, const struct edit *edit)
{
	const struct sim_write *write = write_of(world, edit);
	const struct sim_key *key = &world->keys[edit->key];
	struct thing_path path = thing_path(key->kind, edit->set.field);
	struct thing shown = effective_thing(world, edit->key);

	if (is_effective(edit, &shown) || is_changed_label(world, edit, &shown))
		return;
	if (!is_listed(world, edit))
		world_fail(world, "I27",
			   "the %s of %s%s%s[%s] in %s at %s:%lld is not effective, no client that"
			   " saw it replaced it, and it is not listed",
			   edit->set.value ? "change" : "removal", path.field, *path.sub ? "." : "",
			   path.sub, path.entry, key->text, site_name(world->sites[write->site]),
			   (long long)write->revision);
	world_count(world, edit->set.value ? SEEN_EDIT_LISTED : SEEN_REMOVAL_LISTED);
}

void edits_check(struct world *world)
{
	for (size_t i = 0; i < world->edit_count; i++) {
		const struct edit *edit = &world->edits[i];

		if (edit->replaced_by == WRITES_MAX && !edit->is_exempt &&
		    !is_forgotten_removal(world, edit) && !world->keys[edit->key].is_undone)
			check_edit(world, edit);
	}
}
