/* SPDX-License-Identifier: Apache-2.0 */
/* content.c - what a transaction of the etcd says of some rows and records of a group. */
#include "sync/mirror/commit.h"

#include "shim/store/sync.h"
#include "sync/ledger/records.h"
#include "sync/ledger/row_meta.h"
#include "sync/mirror/pieces.h"

#include <stdlib.h>

/* --- what the group changes ------------------------------------------------------------------- */

static struct change *change_of(struct commit *commit, struct bytes key)
{
	for (size_t i = 0; i < commit->change_count; i++)
		if (bytes_equal(commit->changes[i].key, key))
			return &commit->changes[i];
	commit->changes[commit->change_count] = (struct change){.key = key};
	return &commit->changes[commit->change_count++];
}

/* Rows without meta are of keys that never travel, which no hub keeps, or of none at all. */
enum err content_gather(struct commit *commit)
{
	const struct store_group *group = commit->group;
	size_t count = commit->part.row_end - commit->part.row;

	commit->changes = arena_calloc(&commit->arena, count + 1, sizeof(*commit->changes));
	if (!commit->changes)
		return fault(ERR_NOMEM, "a commit of %zu rows", count);
	for (size_t i = commit->part.row; i < commit->part.row_end; i++) {
		struct change *change;
		struct log_row row;

		group->row(group, i, &row);
		if (!row.meta.size && row.invisible)
			continue;
		change = change_of(commit, row.key);
		change->newest = row;
		if (row.invisible)
			continue;
		change->goes_first |= change->is_shown && change->shown.tombstone && !row.tombstone;
		change->shown = row;
		change->is_shown = true;
	}
	return ERR_OK;
}

/* --- names ------------------------------------------------------------------------------------ */

static struct bytes tail_of(struct bytes name, const char *prefix)
{
	return bytes_of(name.data + strlen(prefix), name.size - strlen(prefix));
}

static enum err name_tail(struct commit *commit, enum place_part part, struct bytes tail,
			  struct bytes *ret_name)
{
	return place_name(commit->mirror->config.site, part, tail, &commit->arena, ret_name)
		       ? ERR_OK
		       : fault(ERR_NOMEM, "a name");
}

enum err content_name(struct commit *commit, enum place_part part, struct bytes key,
		      struct bytes *ret_name)
{
	return name_tail(commit, part, tail_of(key, commit->mirror->space), ret_name);
}

enum err content_record_name(struct commit *commit, struct bytes record, struct bytes *ret_name)
{
	return name_tail(commit, PLACE_RECORDS, tail_of(record, commit->mirror->records), ret_name);
}

/* A reference to pieces must be written by the commit itself, which decides their lifetime. */
bool content_may_go_ahead(const struct commit *commit, const struct group_state *state)
{
	if (commit->mirror->is_splitting && state->value.size > PIECE_BYTES_MAX)
		return false;
	return !state->is_deleted &&
	       record_is_journal(tail_of(state->name, commit->mirror->records));
}

static enum err add_delete(struct commit *commit, enum place_part part, struct bytes key)
{
	return content_name(commit, part, key, &commit->deletes[commit->delete_count++]);
}

/* --- what is known of a key ------------------------------------------------------------------- */

/* What the version says that clients see while the newest row is not for them. */
static enum err find_shown(const struct commit *commit, const struct change *change,
			   struct arena *arena, struct key_record *record)
{
	struct apply_row row;
	enum err e = store_key_at(commit->mirror->reader, change->key, commit->group->before, arena,
				  &row);

	record->live = !e && row.live;
	record->value = record->live ? row.kv.value : bytes_of(NULL, 0);
	record->mod_revision = known_version(commit->mirror, change->key);
	return e;
}

/* A key that is gone leaves nothing behind but claims, which say what was seen (claims.h). */
static enum err says_nothing(const struct key_record *record, struct arena *arena, bool *ret_does)
{
	struct row_meta meta;
	enum err e = row_meta_decode(record->meta, arena, &meta);

	*ret_does = !e && !record->live && !meta.state.size && !meta.claim_count;
	return e;
}

static enum err add_record(struct commit *commit, const struct change *change,
			   const struct outside *outside)
{
	struct arena *arena = &commit->arena;
	struct key_record record = {.meta = change->newest.meta, .copy = change->copy};
	bool is_empty = false;
	struct bytes name, value;
	enum err e = ERR_OK;

	if (change->is_shown) {
		record.live = !change->shown.tombstone;
		record.value = change->shown.value;
		record.mod_revision = outside ? outside->mod_revision : 0;
	} else {
		e = find_shown(commit, change, arena, &record);
	}
	if (!e)
		e = says_nothing(&record, arena, &is_empty);
	if (e || is_empty)
		return e ? e : add_delete(commit, PLACE_KEYS, change->key);
	e = content_name(commit, PLACE_KEYS, change->key, &name);
	if (!e)
		e = key_record_encode(&record, arena, &value);
	if (!e)
		commit->puts[commit->put_count++] = (struct kv){.key = name, .value = value};
	return e;
}

/* --- values ----------------------------------------------------------------------------------- */

void content_condition(struct commit *commit, struct bytes key, int64_t mod_revision)
{
	commit->conditions[commit->condition_count++] =
		(struct etcd_condition){.key = key, .mod_revision = mod_revision};
}

/* What the engine has clients see.  What hung on a lease goes on doing so. */
static void add_value(struct commit *commit, const struct change *change)
{
	int64_t version = known_version(commit->mirror, change->key);

	content_condition(commit, change->key, version);
	if (!change->shown.tombstone)
		commit->puts[commit->put_count++] =
			(struct kv){.key = change->key,
				    .value = change->shown.value,
				    .lease = version ? ETCD_SAME_LEASE : 0};
	else if (version)
		commit->deletes[commit->delete_count++] = change->key;
}

/* --- the engine's records --------------------------------------------------------------------- */

struct numbered {
	const struct group_state *state;
	size_t number;
};

static int compare_states(const void *a, const void *b)
{
	const struct numbered *x = a, *y = b;
	int order = bytes_compare(x->state->name, y->state->name);

	return order ? order : (x->number > y->number) - (x->number < y->number);
}

static enum err add_state(struct commit *commit, const struct group_state *state)
{
	struct bytes name;
	enum err e = content_record_name(commit, state->name, &name);

	if (e || (commit->is_journal_ahead && content_may_go_ahead(commit, state)))
		return e;
	if (!state->is_deleted)
		commit->puts[commit->put_count++] = (struct kv){.key = name, .value = state->value};
	else if (commit->put_count + commit->delete_count < TXN_OPS_MAX / 2 ||
		 pieces_has(commit->mirror, name)) /* it must not outlive its pieces */
		commit->deletes[commit->delete_count++] = name;
	else
		commit->late[commit->late_count++] = name;
	return ERR_OK;
}

static enum err add_states(struct commit *commit)
{
	const struct part *part = &commit->part;
	size_t count = part->state_end - part->state;
	struct numbered *states = arena_calloc(&commit->arena, count + 1, sizeof(*states));
	enum err e = states ? ERR_OK : fault(ERR_NOMEM, "%zu records", count);

	for (size_t i = 0; !e && i < count; i++)
		states[i] = (struct numbered){&commit->group->states[part->state + i], i};
	if (!e)
		qsort(states, count, sizeof(*states), compare_states);
	for (size_t i = 0; !e && i < count; i++) /* of several of one name the last one counts */
		if (i + 1 == count ||
		    !bytes_equal(states[i].state->name, states[i + 1].state->name))
			e = add_state(commit, states[i].state);
	return e;
}

/* --- all of it -------------------------------------------------------------------------------- */

enum err content_begin(struct commit *commit)
{
	size_t room = 5 * commit->change_count + commit->part.state_end - commit->part.state + 3;
	struct arena *arena = &commit->arena;

	commit->conditions = arena_calloc(arena, room, sizeof(*commit->conditions));
	commit->puts = arena_calloc(arena, room, sizeof(*commit->puts));
	commit->deletes = arena_calloc(arena, room, sizeof(*commit->deletes));
	commit->late = arena_calloc(arena, room, sizeof(*commit->late));
	commit->condition_count = commit->put_count = 0;
	commit->delete_count = commit->late_count = 0;
	return commit->conditions && commit->puts && commit->deletes && commit->late
		       ? ERR_OK
		       : fault(ERR_NOMEM, "a commit");
}

/* With the one that counted go those that never did. */
static enum err drop_copies(struct commit *commit, const struct change *change)
{
	const struct known *known = known_find(commit->mirror, change->key);
	enum err e = ERR_OK;

	if (!known || !known->copy || known->copy == change->copy)
		return ERR_OK;
	for (enum place_part copy = PLACE_COPIES; !e && copy <= PLACE_OTHER_COPIES; copy++)
		if (copy != change->copy)
			e = add_delete(commit, copy, change->key);
	return e;
}

static enum err add_change(struct commit *commit, const struct change *change)
{
	const struct outside *outside = outside_of(commit->mirror, change->key);
	enum err e = drop_copies(commit, change);

	if (!e && change->is_shown && known_is_gap(commit->mirror, change->key))
		e = add_delete(commit, PLACE_GAPS, change->key);
	if (change->is_shown && !outside)
		add_value(commit, change);
	if (e || change->newest.meta.size)
		return e ? e : add_record(commit, change, outside);
	/* It travels no more.  Its record would make the next hub take what is gone for deleted. */
	return add_delete(commit, PLACE_KEYS, change->key);
}

enum err content_add(struct commit *commit)
{
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < commit->change_count; i++)
		e = add_change(commit, &commit->changes[i]);
	return e ? e : add_states(commit);
}

enum err content_note(struct commit *commit, int64_t revision)
{
	enum err e = pieces_note(commit);

	for (size_t i = 0; !e && i < commit->change_count; i++) {
		const struct change *change = &commit->changes[i];
		const struct outside *outside = outside_of(commit->mirror, change->key);
		int64_t version = outside ? outside->mod_revision : revision;
		struct known *known;

		if (!change->is_shown)
			continue;
		e = known_set(commit->mirror, change->key, change->shown.tombstone ? 0 : version,
			      version);
		if (e)
			break;
		known = known_find(commit->mirror, change->key);
		known->copy = change->copy;
		known->is_gap = false;
	}
	return e;
}
