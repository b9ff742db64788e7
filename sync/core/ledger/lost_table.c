/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/lost_table.h"

#include "sync/core/ledger/records.h"
#include "sync/core/reconcile/digest.h"

#include <assert.h>
#include <endian.h>
#include <stdlib.h>
#include <sys/param.h>

#define RECORD "lost-edits"
#define ENTRIES_MAX (LOST_KEYS_MAX + LOST_ENDED_MAX)
#define CAPACITY (2 * ENTRIES_MAX + 1) /* A merge applies the limits only at its end. */

uint64_t lost_table_digest(struct bytes value)
{
	uint64_t digest;

	digest_of(&value, 1, sizeof(digest), (uint8_t *)&digest);
	return le64toh(digest) | 1;
}

static struct bytes truncated(struct bytes key)
{
	return bytes_of(key.data, MIN(key.size, LOST_KEY_BYTES_MAX));
}

static uint64_t id_of(struct bytes key, enum lost_side side)
{
	return lost_table_digest(truncated(key)) ^ side;
}

/* --- entries ---------------------------------------------------------------------------------- */

static struct lost_entry *find_id(const struct lost_table *table, uint64_t id)
{
	for (size_t i = 0; i < table->count; i++)
		if (table->entries[i].id == id)
			return &table->entries[i];
	return NULL;
}

struct lost_entry *lost_table_find(const struct lost_table *table, struct bytes key,
				   enum lost_side side)
{
	return table->count ? find_id(table, id_of(key, side)) : NULL;
}

const struct lost_entry *lost_table_first(const struct lost_table *table, struct bytes key,
					  enum lost_phase phase)
{
	for (enum lost_side side = 0; side < LOST_SIDES; side++) {
		const struct lost_entry *entry = lost_table_find(table, key, side);

		if (entry && entry->phase <= phase)
			return entry;
	}
	return NULL;
}

bool lost_table_acknowledges(const struct lost_table *table, struct bytes key,
			     const struct loss *loss)
{
	for (enum lost_side side = 0; side < LOST_SIDES; side++) {
		const struct lost_entry *entry;

		if (loss->stamps[side] <= table->floor)
			continue;
		entry = lost_table_find(table, key, side);
		if (!entry || entry->phase == LOST_WARNS || entry->stamp < loss->stamps[side])
			return false;
	}
	return true;
}

static int compare_entries(const void *left, const void *right)
{
	const struct lost_entry *a = left, *b = right;

	if (a->stamp != b->stamp)
		return a->stamp < b->stamp ? -1 : 1;
	return a->id < b->id ? -1 : a->id > b->id;
}

static void trim(struct lost_table *table)
{
	size_t kept = 0, keys = 0, ended = 0;

	qsort(table->entries, table->count, sizeof(*table->entries), compare_entries);
	for (size_t i = table->count; i-- > 0;)
		if (table->entries[i].phase == LOST_ENDED && ++ended > LOST_ENDED_MAX)
			table->floor = MAX(table->floor, table->entries[i].stamp);
	for (size_t i = 0; i < table->count; i++) {
		struct lost_entry entry = table->entries[i];

		if (entry.phase == LOST_ENDED)
			entry = (struct lost_entry){entry.id, entry.stamp, .phase = LOST_ENDED};
		if (entry.stamp > table->floor &&
		    (entry.phase == LOST_ENDED || ++keys <= LOST_KEYS_MAX))
			table->entries[kept++] = entry;
	}
	table->count = kept;
	assert(table->count <= ENTRIES_MAX);
}

void lost_table_add(struct lost_table *table, const struct lost_entry *entry)
{
	struct lost_entry *old = find_id(table, entry->id);
	int64_t since_ms = entry->since_ms;

	if (!old) {
		if (table->count == CAPACITY)
			trim(table);
		table->entries[table->count++] = *entry;
		return;
	}
	if (old->phase == entry->phase)
		since_ms = old->since_ms = MIN(old->since_ms, since_ms);
	if (entry->stamp < old->stamp || (entry->stamp == old->stamp && entry->phase <= old->phase))
		return;
	*old = *entry;
	old->since_ms = since_ms;
}

void lost_table_add_loss(struct lost_table *table, struct bytes key, const struct loss *loss,
			 enum lost_phase phase)
{
	for (enum lost_side side = 0; side < LOST_SIDES; side++)
		if (loss->stamps[side])
			lost_table_add(table,
				       &(struct lost_entry){id_of(key, side), loss->stamps[side],
							    phase, loss->since_ms, truncated(key)});
}

void lost_table_advance(struct lost_table *table, struct bytes key, enum lost_phase phase)
{
	for (enum lost_side side = 0; side < LOST_SIDES; side++) {
		struct lost_entry *entry = lost_table_find(table, key, side);

		if (entry)
			entry->phase = MAX(entry->phase, phase);
	}
}

/* --- the encoding ----------------------------------------------------------------------------- */

static bool take_entry(struct wire *wire, struct lost_entry *entry)
{
	uint64_t phase, since_ms;

	if (!wire_take_number(wire, UINT64_MAX, &entry->id) ||
	    !wire_take_number(wire, UINT64_MAX, &entry->stamp) ||
	    !wire_take_number(wire, LOST_ENDED, &phase) ||
	    !wire_take_number(wire, HLC_WALL_MS_MAX, &since_ms) ||
	    !wire_take_bytes(wire, LOST_KEY_BYTES_MAX, &entry->key))
		return false;
	entry->phase = (enum lost_phase)phase;
	entry->since_ms = (int64_t)since_ms;
	/* An entry whose ID is not that of its key could not be acknowledged. */
	return phase == LOST_ENDED || (entry->id | 1) == id_of(entry->key, LOST_AT_SITE);
}

enum err lost_table_decode(struct bytes value, struct arena *arena, struct lost_table *ret_table)
{
	struct lost_entry *entries = arena_alloc(arena, CAPACITY * sizeof(*entries));
	struct lost_table table = {.entries = entries};
	struct wire wire = wire_of(value);
	bool is_valid = wire_take_number(&wire, UINT64_MAX, &table.floor);

	if (!entries)
		return fault(ERR_NOMEM, "the table of lost edits");
	while (is_valid && wire_left(&wire))
		is_valid = table.count < ENTRIES_MAX && take_entry(&wire, &entries[table.count++]);
	*ret_table = is_valid ? table : (struct lost_table){.entries = entries};
	return ERR_OK;
}

enum err lost_table_encode(struct lost_table *table, struct arena *arena, struct bytes *ret_value)
{
	struct buffer buffer = BUFFER_INIT(LOST_TABLE_BYTES_MAX);
	bool fits;

	trim(table);
	fits = (!table->count && !table->floor) || wire_put_number(&buffer, table->floor);
	for (size_t i = 0; fits && i < table->count; i++) {
		const struct lost_entry *entry = &table->entries[i];

		fits = wire_put_number(&buffer, entry->id) &&
		       wire_put_number(&buffer, entry->stamp) &&
		       wire_put_number(&buffer, entry->phase) &&
		       wire_put_number(&buffer, (uint64_t)entry->since_ms) &&
		       wire_put_bytes(&buffer, entry->key);
	}
	fits = fits && arena_copy(arena, buffer_bytes(&buffer), ret_value);
	buffer_fini(&buffer);
	return fits ? ERR_OK : fault(ERR_NOMEM, "the table of lost edits");
}

/* --- the record ------------------------------------------------------------------------------- */

enum err lost_table_read_bytes(struct space_reader *reader, struct arena *arena,
			       struct bytes *ret_value)
{
	return record_get(reader, record_named(RECORD), arena, ret_value);
}

enum err lost_table_read(struct space_reader *reader, struct arena *arena,
			 struct lost_table *ret_table)
{
	struct bytes value;
	enum err e = lost_table_read_bytes(reader, arena, &value);

	return e ? e : lost_table_decode(value, arena, ret_table);
}

enum err lost_update_begin(struct lost_update *update, struct stamper *stamper,
			   struct space_apply *apply)
{
	struct bytes value;
	bool found = false;
	enum err e = space_get_state(apply, record_named(RECORD), &found, &value);

	*update = (struct lost_update){.stamper = stamper, .apply = apply};
	arena_init(&update->arena, LOST_ARENA_BYTES);
	if (!e && found && !arena_copy(&update->arena, value, &update->stored))
		e = fault(ERR_NOMEM, "the table of lost edits");
	return e ? e : lost_table_decode(update->stored, &update->arena, &update->table);
}

enum err lost_update_end(struct lost_update *update, enum err e)
{
	struct bytes value;

	if (!e)
		e = lost_table_encode(&update->table, &update->arena, &value);
	if (!e && !bytes_equal(value, update->stored)) {
		atomic_fetch_add(&update->stamper->notes_changed, 1);
		e = space_set_state(update->apply, record_named(RECORD), value);
	}
	arena_fini(&update->arena);
	return e;
}
