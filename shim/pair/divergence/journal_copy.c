/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/divergence/journal_copy.h"

#include "shim/pair/divergence/change_record.h"

#include <endian.h>

#define PREFIX "journal/"
#define PREFIX_BYTES (sizeof(PREFIX) - 1)
#define ENTRIES_MAX 1024 /* in one batch */

struct journal_reading {
	struct divergence_cursor *cursor;
	Kedge__Stream__PairMergeBatch *batch;
	struct arena *arena;
	size_t bytes, bytes_max;
	enum err e;
};

static bool is_entry(struct bytes name)
{
	return name.size > PREFIX_BYTES && name.size < DIVERGENCE_NAME_BYTES &&
	       !memcmp(name.data, PREFIX, PREFIX_BYTES);
}

bool journal_copy_is_under_way(const struct divergence_cursor *cursor)
{
	return is_entry(bytes_of(cursor->name, cursor->size));
}

static bool visit(void *context, struct bytes name, struct bytes value)
{
	struct journal_reading *reading = context;
	Kedge__Stream__PairState *entry;

	if (!is_entry(name))
		return true;
	if (reading->bytes >= reading->bytes_max || reading->batch->n_journal == ENTRIES_MAX) {
		memcpy(reading->cursor->name, name.data, name.size);
		reading->cursor->size = name.size;
		return false;
	}
	entry = arena_alloc(reading->arena, sizeof(*entry));
	if (!entry || !arena_copy(reading->arena, name, &name) ||
	    !arena_copy(reading->arena, value, &value)) {
		reading->e = fault(ERR_NOMEM, "a journal entry for the other member");
		return false;
	}
	kedge__stream__pair_state__init(entry);
	entry->name = data_of(name);
	entry->value = data_of(value);
	reading->batch->journal[reading->batch->n_journal++] = entry;
	reading->bytes += value.size;
	return true;
}

enum err journal_copy_read(struct store_reader *reader, struct divergence_cursor *cursor,
			   size_t bytes_max, struct arena *arena,
			   Kedge__Stream__PairMergeBatch *batch)
{
	struct journal_reading reading = {cursor, batch, arena, 0, bytes_max, ERR_OK};
	uint64_t since =
		htobe64((uint64_t)(cursor->kept.last ? cursor->kept.after + 1 : cursor->since));
	struct bytes from = bytes_of(cursor->name, cursor->size);
	enum err e;

	batch->journal = arena_calloc(arena, ENTRIES_MAX, sizeof(*batch->journal));
	if (!batch->journal)
		return fault(ERR_NOMEM, "journal entries for the other member");
	if (!from.size)
		from = change_record_name(PREFIX, bytes_of(&since, sizeof(since)), cursor->name);
	cursor->size = 0;
	e = store_state_scan(reader, from, BYTES_LITERAL("journal0"), visit, &reading);
	return e ? e : reading.e;
}

/* A batch may arrive twice, and no entry of this member is ever replaced. */
enum err journal_copy_write(struct apply *apply, const Kedge__Stream__PairMergeBatch *batch)
{
	enum err e = ERR_OK;

	for (size_t i = 0; i < batch->n_journal && !e; i++) {
		struct bytes name = bytes_in(batch->journal[i]->name), value;
		bool found = false;

		e = is_entry(name) ? apply_get_state(apply, name, &found, &value) : ERR_MALFORMED;
		if (!e && !found)
			e = apply_set_state(apply, name, bytes_in(batch->journal[i]->value));
	}
	return e;
}
