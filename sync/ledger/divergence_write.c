/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/ledger/reunion.h"

#include "sync/ledger/journal.h"
#include "sync/ledger/key.h"
#include "sync/ledger/space.h"
#include "sync/limits.h"
#include "sync/merge/apart.h"

#define JOURNAL_FRAME_BYTES 128 /* of an entry, beside its key and value */

static const char *const boxes[] = {"first box", "second box"};

static struct site site_of(uint8_t box)
{
	struct site site = {{0}};

	memcpy(site.bytes, boxes[box], strlen(boxes[box]));
	return site;
}

const char *reunion_box_name(const struct site *site)
{
	for (uint8_t box = 0; box < 2; box++) {
		struct site known = site_of(box);

		if (!memcmp(site, &known, sizeof(known)))
			return boxes[box];
	}
	return NULL;
}

/* --- rows ------------------------------------------------------------------------------------- */

/* The next row of a key. */
struct writing {
	const struct reunion *reunion;
	struct apply *apply;
	const struct reunion_change *repeats; /* NULL: a person here decides */
	struct kv kv;
	struct apply_row row; /* the newest that is there */
	struct arena *arena;
};

static enum err stamp(const struct writing *writing, bool tombstone, struct bytes *ret_meta)
{
	const struct store_stamp *hook = &writing->reunion->stamp;
	const struct apply_row *old = &writing->row;
	struct stamp_row row = {
		.rule = hook->stamp ? hook->in_scope(hook->context, writing->kv.key) : NULL,
		.key = writing->kv.key,
		.old_meta = old->meta,
		.old_value = old->kv.value,
		.old_present = old->live,
		.tombstone = tombstone,
		.value = writing->kv.value,
		.revision = apply_revision(writing->apply),
		.repeats = writing->repeats,
	};

	*ret_meta = bytes_of(NULL, 0);
	return row.rule ? hook->stamp(hook->context, writing->apply, &row, ret_meta) : ERR_OK;
}

static enum err write(const struct writing *writing, bool tombstone)
{
	struct apply *apply = writing->apply;
	struct bytes meta;
	enum err e = stamp(writing, tombstone, &meta);

	if (e)
		return e;
	return tombstone ? apply_own_delete(apply, writing->kv.key, meta, true)
			 : apply_own_put(apply, &writing->kv, meta);
}

/* Clients see what they saw, but something of it was decided. */
static enum err write_same(struct writing *writing)
{
	const struct apply_row *row = &writing->row;
	struct bytes meta = {0};
	enum err e = ERR_OK;

	writing->kv.value = row->kv.value;
	writing->kv.lease = row->kv.lease;
	if (writing->repeats->before_meta.size && row->meta.size)
		e = stamp(writing, !row->live, &meta);
	if (e || !meta.size)
		return e;
	return row->live ? apply_own_put(writing->apply, &writing->kv, meta)
			 : apply_own_delete(writing->apply, writing->kv.key, meta, false);
}

static enum err show(struct writing *writing, const struct shown *shown)
{
	bool is_other = false;
	enum err e = ERR_OK;

	if (shown->present)
		e = key_has_other_object(&writing->row, shown->value, writing->arena, &is_other);
	if (!e && is_other) {
		e = write(writing, true);
		if (!e)
			e = apply_next_revision(writing->apply);
		if (!e)
			e = apply_get(writing->apply, writing->kv.key, &writing->row);
	}
	return e ? e : write(writing, !shown->present);
}

/* --- what is not shown ------------------------------------------------------------------------ */

static const struct space all;

/* decided: by a person here; else by what the other one wrote. */
static enum err note_lost(struct reunion *reunion, struct apply *apply, struct bytes key,
			  const struct apart_merged *merged, bool decided)
{
	struct space_apply space = {&all, apply};
	int64_t revision = apply_revision(apply);
	enum err e = ERR_OK;

	for (size_t i = 0; i < merged->lost_count && !e; i++) {
		const struct apart_lost *lost = &merged->lost[i];
		uint8_t loser = lost->is_there ? !reunion->here : reunion->here;
		const struct journal_entry entry = {
			.key = key,
			.by = {{site_of(decided ? reunion->here : !loser), 1}, revision},
			.uid = lost->uid,
			.id = lost->column.id,
			.sibling = {.dot = {{site_of(loser), 1}, revision},
				    .value = lost->column.bytes},
		};

		e = journal_add(&space, revision, &entry);
		reunion->journaled += key.size + lost->column.bytes.size + JOURNAL_FRAME_BYTES;
	}
	return e;
}

/* --- a key ------------------------------------------------------------------------------------ */

/* Sync knows the rule of a key that it replicates, also below the prefix of a site at a hub. */
static const struct rule *rule_of(const struct reunion *reunion, struct bytes key)
{
	const struct store_stamp *hook = &reunion->stamp;
	const struct rule *rule = hook->stamp ? hook->in_scope(hook->context, key) : NULL;

	return rule ? rule : rules_find(reunion->rules, key);
}

static enum err take(struct reunion *reunion, struct apply *apply,
		     const struct reunion_change *change, struct arena *arena)
{
	const struct rule *rule = rule_of(reunion, change->key);
	const struct policy policy = {
		.update_wins = rule->existence == EXISTENCE_UPDATE_WINS,
		.atomic = rule->atomic,
	};
	struct apart apart = {.before = change->before, .there = change->there};
	struct writing writing = {reunion, apply, change, {.key = change->key}, {0}, arena};
	const struct apply_row *row = &writing.row;
	struct apart_merged merged;
	enum err e = apply_get(apply, change->key, &writing.row);

	if (e)
		return e;
	apart.here = key_shown(row);
	e = apart_merge(&apart, &policy, arena, &merged);
	if (e)
		return e;
	writing.kv.value = merged.shown.value;
	writing.kv.lease =
		change->there.present && bytes_equal(merged.shown.value, change->there.value)
			? change->lease
			: row->kv.lease;
	e = shown_equal(merged.shown, apart.here) ? write_same(&writing)
						  : show(&writing, &merged.shown);
	return e ? e : note_lost(reunion, apply, change->key, &merged, false);
}

enum err reunion_take(struct reunion *reunion, struct apply *apply,
		      const struct reunion_change *change)
{
	struct arena arena;
	enum err e;

	arena_init(&arena, KEY_ARENA_BYTES);
	e = take(reunion, apply, change, &arena);
	arena_fini(&arena);
	return e ? e : apply_next_revision(apply);
}

/* --- a person decides ------------------------------------------------------------------------- */

static enum err decide(struct reunion *reunion, struct writing *writing)
{
	const struct apply_row *row = &writing->row;
	const struct shown shown = {.present = true, .value = writing->kv.value};
	struct apart_merged merged = {0};
	enum err e = row->live ? apart_replaced(row->kv.value, shown.value, writing->arena, &merged)
			       : ERR_OK;

	if (!e)
		e = apply_note(writing->apply, writing->kv.key);
	if (!e)
		e = show(writing, &shown);
	return e ? e : note_lost(reunion, writing->apply, writing->kv.key, &merged, true);
}

enum err reunion_decide(struct reunion *reunion, struct apply *apply, struct bytes key,
			int64_t seen, struct bytes value)
{
	struct arena arena;
	struct writing writing = {reunion, apply, NULL, {.key = key, .value = value}, {0}, &arena};
	enum err e = apply_get(apply, key, &writing.row);

	if (e)
		return e;
	if (writing.row.newest_revision != seen)
		return ERR_AGAIN;
	writing.kv.lease = writing.row.kv.lease;
	arena_init(&arena, KEY_ARENA_BYTES);
	e = decide(reunion, &writing);
	arena_fini(&arena);
	return e;
}

/* --- how much is kept ------------------------------------------------------------------------- */

enum err reunion_trim(struct store_reader *reader, struct apply *apply)
{
	struct space_apply space = {&all, apply};
	struct space_reader records = {.space = &all, .store = reader};
	struct journal_excess excess;
	enum err e = journal_find_excess(&records, &excess);

	return e ? e : journal_trim(&space, &excess);
}
