/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/purge.h"

#include "sync/core/ledger/unacked.h"

/* Every record's name begins with a letter. */
#define RECORDS_FROM record_named("")
#define RECORDS_END record_named("\x7f")

static bool count_record(void *context, struct bytes name, struct bytes value)
{
	(void)name;
	(void)value;
	++*(int64_t *)context;
	return true;
}

enum err purge_count(struct space_reader *reader, int64_t *ret_keys, int64_t *ret_records)
{
	struct arena arena;
	enum err e;

	arena_init(&arena, 16 * KIB);
	e = space_count(reader, BYTES_LITERAL("/"), BYTES_LITERAL("0"), &arena, ret_keys);
	arena_fini(&arena);
	*ret_records = 0;
	return e ? e
		 : space_state_scan(reader, RECORDS_FROM, RECORDS_END, count_record, ret_records);
}

enum err purge_read_batch(struct space_reader *reader, struct bytes from, struct arena *arena,
			  struct purge_batch *batch)
{
	const struct keys_op op = {from.size ? from : BYTES_LITERAL("/"), BYTES_LITERAL("0"),
				   .meta_after = INT64_MAX};
	struct store_keys *keys = NULL;
	struct keys_row row;
	int64_t revision;
	bool found = true;
	enum err e = space_keys_open(reader, &op, &keys, &revision);

	batch->count = 0;
	while (!e && found && batch->count < PURGE_BATCH_KEYS) {
		e = space_keys_next(reader, keys, &row, &found);
		if (!e && found && !arena_copy(arena, row.key, &batch->keys[batch->count++]))
			e = fault(ERR_NOMEM, "the keys of a removed site");
	}
	if (keys)
		store_keys_close(keys);
	return e;
}

enum err purge_keys(struct space_apply *apply, const struct purge_batch *batch)
{
	enum err e = unacked_put_all(apply, space_revision(apply));

	for (size_t i = 0; !e && i < batch->count; i++) {
		struct space_row deletion = {.kv.key = batch->keys[i], .is_deleted = true};
		struct apply_row row;

		e = space_get(apply, batch->keys[i], &row);
		deletion.is_visible = !e && row.live;
		if (!e)
			e = space_write(apply, &deletion);
	}
	return e;
}

enum err purge_records(struct space_apply *apply)
{
	return space_delete_states(apply, RECORDS_FROM, RECORDS_END, INT64_MAX);
}
