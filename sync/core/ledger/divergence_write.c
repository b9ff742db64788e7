/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/divergence_write.h"

#include "sync/core/ledger/journal.h"
#include "sync/core/ledger/journal_trim.h"
#include "sync/core/ledger/key.h"
#include "sync/core/ledger/space.h"
#include "sync/core/ledger/stamper.h"
#include "sync/core/ledger/stampers.h"
#include "sync/core/limits.h"
#include "sync/core/merge/three_way.h"

#include <assert.h>

#define JOURNAL_FRAME_BYTES 128 /* the size of an entry without its key and value */

static const char *const boxes[] = {"first box", "second box"};

static struct site site_of(uint8_t box)
{
	struct site site = {{0}};

	memcpy(site.bytes, boxes[box], strlen(boxes[box]));
	return site;
}

const char *divergence_write_box_name(const struct site *site)
{
	for (uint8_t box = 0; box < 2; box++) {
		struct site known = site_of(box);

		if (!memcmp(site, &known, sizeof(known)))
			return boxes[box];
	}
	return NULL;
}

/* --- rows ------------------------------------------------------------------------------------- */

/* The next row to write for a key. */
struct pending_row {
	const struct divergence_write *merger;
	struct apply *apply;
	/* NULL for an operator's decision on this member. */
	const struct divergence_write_change *repeats;
	struct kv kv;
	struct apply_row row; /* the key's newest existing row */
	struct arena *arena;
};

static enum err stamp(const struct pending_row *writing, bool tombstone, struct bytes *ret_meta)
{
	const struct store_stamp *hook = &writing->merger->stamp;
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

static enum err write(const struct pending_row *writing, bool tombstone)
{
	struct apply *apply = writing->apply;
	struct bytes meta;
	enum err e = stamp(writing, tombstone, &meta);

	if (e)
		return e;
	return tombstone ? apply_own_delete(apply, writing->kv.key, meta, true)
			 : apply_own_put(apply, &writing->kv, meta);
}

/* The visible value does not change, but the other member may have resolved a conflict in the
 * key. */
static enum err write_same(struct pending_row *writing)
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

static enum err show(struct pending_row *writing, const struct shown *shown)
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

/* --- values that lose ------------------------------------------------------------------------- */

static const struct space all;

/* A twin, and a site with another key prefix, has its own journal, which its engine trims. */
static enum err add_entry(struct divergence_write *merger, struct apply *apply,
			  struct journal_entry entry)
{
	struct stamper *stamper = stampers_find(&merger->stamp, entry.key);
	struct space_apply space = {stamper ? &stamper->space : &all, apply};
	size_t bytes = entry.key.size + entry.sibling.value.size + JOURNAL_FRAME_BYTES;
	uint8_t room[SPACE_NAME_BYTES];

	if (stamper && stamper->space.records.size)
		atomic_fetch_add(&stamper->journal_bytes, bytes);
	else
		merger->journaled += bytes;
	entry.key = space_inside(space.space, entry.key, room);
	return journal_add(&space, apply_revision(apply), &entry);
}

/* decided: an operator on this member replaced the values.  Otherwise they lost to the other
 * member's write. */
static enum err note_lost(struct divergence_write *merger, struct apply *apply, struct bytes key,
			  const struct three_way_merged *merged, bool decided)
{
	int64_t revision = apply_revision(apply);
	enum err e = ERR_OK;

	for (size_t i = 0; i < merged->lost_count && !e; i++) {
		const struct three_way_lost *lost = &merged->lost[i];
		uint8_t loser = lost->is_there ? !merger->here : merger->here;
		const struct journal_entry entry = {
			.key = key,
			.by = {{site_of(decided ? merger->here : !loser), 1}, revision},
			.uid = lost->uid,
			.id = lost->column.id,
			.sibling = {.dot = {{site_of(loser), 1}, revision},
				    .value = lost->column.bytes},
		};

		e = add_entry(merger, apply, entry);
	}
	return e;
}

/* --- a key ------------------------------------------------------------------------------------ */

/* Sync knows the rule of a key that it replicates, also below the prefix of a site at a hub. */
static const struct rule *rule_of(const struct divergence_write *merger, struct bytes key)
{
	const struct store_stamp *hook = &merger->stamp;
	const struct rule *rule = hook->stamp ? hook->in_scope(hook->context, key) : NULL;

	return rule ? rule : rules_find(merger->rules, key);
}

/* A hub may have delivered some of the other member's writes during the split. */
static enum err advance_base(const struct pending_row *writing, struct three_way *input)
{
	struct wire wire = wire_of(writing->repeats->there_writes);
	struct vector writes = {0};
	struct row_meta meta;
	struct state state;
	enum err e;

	if (!wire_left(&wire) || !input->here.present || shown_equal(input->here, input->there))
		return ERR_OK;
	e = row_meta_decode(writing->row.meta, writing->arena, &meta);
	if (e || !meta.state.size)
		return e;
	e = meta_decode(meta.state, &input->here, NULL, writing->arena, &state);
	if (!e)
		e = vector_decode(&wire, &writes);
	if (!e)
		e = three_way_advance(input, &state, &writes, writing->arena);
	vector_fini(&writes);
	return e;
}

static enum err take(struct divergence_write *merger, struct apply *apply,
		     const struct divergence_write_change *change, struct arena *arena)
{
	const struct rule *rule = rule_of(merger, change->key);
	const struct policy policy = {
		.update_wins = rule->existence == EXISTENCE_UPDATE_WINS,
		.atomic = rule->atomic,
	};
	struct three_way input = {.before = change->before, .there = change->there};
	struct pending_row writing = {merger, apply, change, {.key = change->key}, {0}, arena};
	const struct apply_row *row = &writing.row;
	struct three_way_merged merged;
	enum err e = apply_get(apply, change->key, &writing.row);

	if (e)
		return e;
	input.here = key_shown(row);
	e = advance_base(&writing, &input);
	if (!e)
		e = three_way_merge(&input, &policy, arena, &merged);
	if (e)
		return e;
	writing.kv.value = merged.shown.value;
	writing.kv.lease =
		change->there.present && bytes_equal(merged.shown.value, change->there.value)
			? change->lease
			: row->kv.lease;
	e = shown_equal(merged.shown, input.here) ? write_same(&writing)
						  : show(&writing, &merged.shown);
	return e ? e : note_lost(merger, apply, change->key, &merged, false);
}

/* The journal has no entry for a removal, so it reports the object as one that may be old. */
static enum err note_removal(struct divergence_write *merger, struct apply *apply, struct bytes key)
{
	const struct actor writer = {site_of(!merger->here), 1};
	const struct journal_entry entry = {
		.key = key,
		.by = {writer, REV_MAIN_MAX},
		.id.part = PART_TYPE,
		.sibling.dot = {writer, apply_revision(apply)},
	};

	assert(journal_entry_is_resent(&entry));
	return add_entry(merger, apply, entry);
}

static enum err list(struct divergence_write *merger, struct apply *apply,
		     const struct divergence_write_change *change, struct arena *arena)
{
	struct three_way_merged merged = {0};
	struct apply_row row;
	struct shown here;
	enum err e = apply_get_or_lost(apply, change->key, &row);

	if (e)
		return e;
	here = (struct shown){.present = row.live && !row.is_lost, .value = row.kv.value};
	if (shown_equal(change->there, change->before) || shown_equal(change->there, here))
		return ERR_OK;
	if (change->there.present)
		e = three_way_replaced(change->there.value, here, arena, &merged);
	if (e)
		return e;
	for (size_t i = 0; i < merged.lost_count; i++)
		merged.lost[i].is_there = true;
	return merged.lost_count ? note_lost(merger, apply, change->key, &merged, false)
				 : note_removal(merger, apply, change->key);
}

enum err divergence_write_merge(struct divergence_write *merger, struct apply *apply,
				const struct divergence_write_change *change)
{
	struct arena arena;
	enum err e;

	arena_init(&arena, KEY_ARENA_BYTES);
	e = (change->is_kept ? list : take)(merger, apply, change, &arena);
	arena_fini(&arena);
	return e ? e : apply_next_revision(apply);
}

/* --- an operator's decision ------------------------------------------------------------------- */

static enum err decide(struct divergence_write *merger, struct pending_row *writing)
{
	const struct apply_row *row = &writing->row;
	const struct shown shown = {.present = true, .value = writing->kv.value};
	struct three_way_merged merged = {0};
	enum err e = row->live ? three_way_replaced(row->kv.value, shown, writing->arena, &merged)
			       : ERR_OK;

	if (!e)
		e = apply_note(writing->apply, writing->kv.key);
	if (!e)
		e = show(writing, &shown);
	return e ? e : note_lost(merger, writing->apply, writing->kv.key, &merged, true);
}

enum err divergence_write_decide(struct divergence_write *merger, struct apply *apply,
				 struct bytes key, int64_t seen, struct bytes value)
{
	struct arena arena;
	struct pending_row writing = {merger, apply, NULL, {.key = key, .value = value},
				      {0},    &arena};
	enum err e = apply_get(apply, key, &writing.row);

	if (e)
		return e;
	if (writing.row.newest_revision != seen)
		return ERR_AGAIN;
	writing.kv.lease = writing.row.kv.lease;
	arena_init(&arena, KEY_ARENA_BYTES);
	e = decide(merger, &writing);
	arena_fini(&arena);
	return e;
}

/* --- the size of the journal ------------------------------------------------------------------ */

enum err divergence_write_trim(struct store_reader *reader, struct apply *apply,
			       size_t *ret_dropped)
{
	struct space_apply space = {&all, apply};
	struct space_reader records = {.space = &all, .store = reader};
	struct journal_excess excess = {0};
	enum err e = journal_find_excess(&records, SIZE_MAX, &excess);

	if (!e)
		e = journal_trim(&space, &excess);
	if (!e)
		*ret_dropped = excess.count;
	journal_excess_fini(&excess);
	return e;
}
