/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/reveal_record.h"

#define RECORD_BYTES_MAX (2 * VECTOR_BYTES_MAX + 2 * KIB)

/* A peer's record has a varint after its first 16 bytes.  These bytes are not a valid one. */
#define MAGIC BYTES_LITERAL("kedge-reveal-1  \x80\0")

enum { FROM_HUB = 1, SETS_BARRIER = 2, ROLLS_BACK = 4, KNOWS_DELETES = 8, ALL_FLAGS = 15 };

void reveal_record_fini(struct reveal_record *record)
{
	vector_fini(&record->vector);
	vector_fini(&record->backlog);
}

enum err reveal_record_put(struct space_apply *apply, const struct reveal_record *record)
{
	struct buffer buffer = BUFFER_INIT(RECORD_BYTES_MAX);
	unsigned flags = record->from_hub * FROM_HUB | record->sets_barrier * SETS_BARRIER |
			 record->rolls_back * ROLLS_BACK | record->knows_deletes * KNOWS_DELETES;
	bool fits = buffer_append(&buffer, MAGIC) && wire_put_number(&buffer, record->group) &&
		    wire_put_number(&buffer, flags) &&
		    wire_put_number(&buffer, (uint64_t)record->cursor) &&
		    wire_put_number(&buffer, (uint64_t)record->acked) &&
		    actor_put(&buffer, &record->self) && actor_put(&buffer, &record->peer) &&
		    buffer_append(&buffer, bytes_of(record->cluster.bytes, SITE_BYTES)) &&
		    wire_put_bytes(&buffer, bytes_of_string(record->namespaces)) &&
		    wire_put_bytes(&buffer, bytes_of_string(record->after_cut)) &&
		    vector_encode(&record->vector, &buffer) &&
		    vector_encode(&record->backlog, &buffer);

	return record_put(apply, record_reveal(), &buffer, fits);
}

static bool take_site(struct wire *wire, struct site *site)
{
	struct bytes bytes;

	if (!wire_take_fixed(wire, SITE_BYTES, &bytes))
		return false;
	memcpy(site->bytes, bytes.data, SITE_BYTES);
	return true;
}

static bool take_text(struct wire *wire, char *zeroed, size_t size)
{
	struct bytes bytes;

	if (!wire_take_bytes(wire, size - 1, &bytes))
		return false;
	if (bytes.size)
		memcpy(zeroed, bytes.data, bytes.size);
	return true;
}

static bool decode(struct bytes value, struct reveal_record *record)
{
	struct wire wire = wire_of(value);
	uint64_t group, flags, cursor, acked;
	struct bytes magic;

	if (!wire_take_fixed(&wire, MAGIC.size, &magic) || !bytes_equal(magic, MAGIC) ||
	    !wire_take_number(&wire, GROUPS - 1, &group) ||
	    !wire_take_number(&wire, ALL_FLAGS, &flags) ||
	    !wire_take_number(&wire, REV_MAIN_MAX, &cursor) ||
	    !wire_take_number(&wire, REV_MAIN_MAX, &acked))
		return false;
	record->group = (enum group)group;
	record->from_hub = flags & FROM_HUB;
	record->sets_barrier = flags & SETS_BARRIER;
	record->rolls_back = flags & ROLLS_BACK;
	record->knows_deletes = flags & KNOWS_DELETES;
	record->cursor = (int64_t)cursor;
	record->acked = (int64_t)acked;
	return actor_take(&wire, &record->self) && actor_take(&wire, &record->peer) &&
	       take_site(&wire, &record->cluster) &&
	       take_text(&wire, record->namespaces, sizeof(record->namespaces)) &&
	       take_text(&wire, record->after_cut, sizeof(record->after_cut)) &&
	       !vector_decode(&wire, &record->vector) && !vector_decode(&wire, &record->backlog);
}

enum err reveal_record_load(struct reveal_record *record, struct space_reader *reader,
			    bool *ret_found)
{
	struct arena arena;
	struct bytes value;
	enum err e;

	arena_init(&arena, RECORD_BYTES_MAX + KIB);
	e = space_state_get(reader, record_reveal(), &arena, ret_found, &value);
	if (!e && *ret_found && !decode(value, record))
		e = fault(ERR_DAMAGED, "cannot decode the record of an unfinished full resync");
	arena_fini(&arena);
	return e;
}
