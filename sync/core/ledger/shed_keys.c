/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/shed_keys.h"

#include "sync/core/wire.h"

#define SHED_RECORD record_named("shed")
#define KEY_BYTES_MAX KIB
#define RECORD_BYTES_MAX (SHED_KEYS_MAX * (KEY_BYTES_MAX + 16))

struct shed_key {
	uint64_t wall_ms;
	struct bytes key;
};

static bool put_key(struct buffer *buffer, const struct shed_key *shed)
{
	return wire_put_number(buffer, shed->wall_ms) && wire_put_bytes(buffer, shed->key);
}

static bool take_key(struct wire *wire, struct shed_key *ret_shed)
{
	return wire_left(wire) && wire_take_number(wire, INT64_MAX, &ret_shed->wall_ms) &&
	       wire_take_bytes(wire, KEY_BYTES_MAX, &ret_shed->key);
}

enum err shed_keys_add(struct space_apply *apply, struct bytes key, int64_t wall_ms)
{
	const struct shed_key newest = {
		wall_ms > 0 ? (uint64_t)wall_ms : 0,
		bytes_of(key.data, key.size < KEY_BYTES_MAX ? key.size : KEY_BYTES_MAX)};
	struct buffer buffer = BUFFER_INIT(RECORD_BYTES_MAX);
	struct bytes record = {0};
	struct shed_key older;
	struct wire wire;
	bool found = false, fits;
	enum err e = space_get_state(apply, SHED_RECORD, &found, &record);

	if (e)
		return e;
	wire = wire_of(record);
	fits = put_key(&buffer, &newest);
	for (size_t count = 1; found && count < SHED_KEYS_MAX && take_key(&wire, &older);)
		if (!bytes_equal(older.key, newest.key)) {
			fits = fits && put_key(&buffer, &older);
			count++;
		}
	return record_put(apply, SHED_RECORD, &buffer, fits);
}

enum err shed_keys_visit(struct space_reader *reader, int64_t wall_ms, shed_key_fn *fn,
			 void *context)
{
	struct bytes record = {0};
	struct shed_key shed;
	struct arena arena;
	struct wire wire;
	enum err e;

	arena_init(&arena, 4 * RECORD_BYTES_MAX);
	e = record_get(reader, SHED_RECORD, &arena, &record);
	wire = wire_of(record);
	while (!e && record.size && take_key(&wire, &shed))
		if ((int64_t)shed.wall_ms > wall_ms - SHED_KEYS_AGE_MS)
			fn(context, shed.key);
	arena_fini(&arena);
	return e;
}
