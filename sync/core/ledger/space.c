/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/space.h"

#include "sync/core/limits.h"

#include <assert.h>
#include <stdlib.h>

/* With its prefix, where a space begins and ends: "/sites/berlin/" and "/sites/berlin0". */
#define SPACE_BEGIN BYTES_LITERAL("/")
#define SPACE_END BYTES_LITERAL("0")

/* --- names ------------------------------------------------------------------------------------ */

/* A name with its prefix; most are short and need no memory of their own.  Who made one frees
 * `heap`, also after an error. */
struct full_name {
	struct bytes bytes;
	uint8_t *heap;
	uint8_t here[512];
};

static enum err join(const struct bytes *parts, size_t count, struct full_name *ret_name)
{
	uint8_t *room = ret_name->here;
	size_t size = 0;

	for (size_t i = 0; i < count; i++)
		size += parts[i].size;
	ret_name->heap = NULL;
	if (size > sizeof(ret_name->here))
		room = ret_name->heap = malloc(size);
	ret_name->bytes = bytes_of(room, size);
	if (!room)
		return fault(ERR_NOMEM, "a name of %zu bytes", size);
	for (size_t i = 0; i < count; i++)
		if (parts[i].size)
			room = mempcpy(room, parts[i].data, parts[i].size);
	return ERR_OK;
}

static enum err key_outside(const struct space *space, struct bytes key, struct full_name *ret_name)
{
	ret_name->heap = NULL;
	ret_name->bytes = key;
	return space->keys.size ? join((struct bytes[]){space->keys, key}, 2, ret_name) : ERR_OK;
}

static enum err record_outside(const struct space *space, const struct record_name *name,
			       struct full_name *ret_name)
{
	const struct bytes parts[] = {
		space->records, record_bytes(name), name->key,
		bytes_of(name->digest, name->is_cut ? sizeof(name->digest) : 0)};

	return join(parts, 4, ret_name);
}

static void range_fini(struct full_name range[2])
{
	free(range[0].heap);
	free(range[1].heap);
}

static struct bytes without(struct bytes prefix, struct bytes name)
{
	return bytes_of(name.data + prefix.size, name.size - prefix.size);
}

/* --- the space -------------------------------------------------------------------------------- */

bool space_is_sound(const struct space *space)
{
	struct bytes keys = space->keys;

	return keys.size <= SPACE_BYTES_MAX && space->records.size <= SPACE_BYTES_MAX &&
	       (!keys.size || (keys.data[0] == '/' && keys.data[keys.size - 1] != '/'));
}

static bool is_below(struct bytes prefix, struct bytes key)
{
	return key.size > prefix.size && key.data[prefix.size] == '/' &&
	       !memcmp(key.data, prefix.data, prefix.size);
}

bool space_holds(const struct space *space, struct bytes key)
{
	return (!space->keys.size || is_below(space->keys, key)) &&
	       (!space->inside.size ||
		key.size - space->keys.size <= SPACE_NAME_BYTES - space->inside.size);
}

bool space_names(const struct space *space, struct bytes name)
{
	return (!space->inside.size ||
		(is_below(space->inside, name) && name.size <= SPACE_NAME_BYTES));
}

struct bytes space_inside(const struct space *space, struct bytes key,
			  uint8_t room[SPACE_NAME_BYTES])
{
	struct bytes rest = without(space->keys, key), inside = space->inside;

	if (!inside.size)
		return rest;
	assert(inside.size + rest.size <= SPACE_NAME_BYTES);
	memcpy(room, inside.data, inside.size);
	memcpy(room + inside.size, rest.data, rest.size);
	return bytes_of(room, inside.size + rest.size);
}

/* The store's name for a key.  What is none of the space's gets one that no row has. */
static enum err store_name(const struct space *space, struct bytes name, struct full_name *ret_name)
{
	if (space->inside.size)
		name = space_names(space, name) ? without(space->inside, name) : bytes_of("/\0", 2);
	return key_outside(space, name, ret_name);
}

/* Whether a name that is not below the site's own prefix stands before all that are. */
static bool is_before(struct bytes prefix, struct bytes name)
{
	size_t shared = name.size < prefix.size ? name.size : prefix.size;
	int order = shared ? memcmp(name.data, prefix.data, shared) : 0;

	return order ? order < 0 : name.size == shared || name.data[shared] < '/';
}

/* The same for where a range begins or ends, which may be any bytes. */
static enum err bound(const struct space *space, struct bytes name, struct full_name *ret_name)
{
	if (space->inside.size)
		name = is_below(space->inside, name)	? without(space->inside, name)
		       : is_before(space->inside, name) ? SPACE_BEGIN
							: SPACE_END;
	return key_outside(space, name, ret_name);
}

static enum err bound_two(const struct space *space, struct bytes from, struct bytes end,
			  struct full_name ret_name[2])
{
	enum err e = bound(space, from, &ret_name[0]);
	enum err failed = bound(space, end, &ret_name[1]);

	return e ? e : failed;
}

enum err space_outside(const struct space *space, struct bytes key, struct arena *arena,
		       struct bytes *ret_key)
{
	struct full_name full;
	enum err e = store_name(space, key, &full);

	if (e)
		return e;
	if (!space->keys.size)
		*ret_key = key;
	else if (!arena_copy(arena, full.bytes, ret_key))
		e = fault(ERR_NOMEM, "a key of %zu bytes", full.bytes.size);
	free(full.heap);
	return e;
}

/* A row that was found has the name by which it was asked for. */
static struct bytes found_name(const struct space *space, struct bytes key, struct bytes asked)
{
	return space->inside.size ? asked : without(space->keys, key);
}

/* --- on the writer ---------------------------------------------------------------------------- */

enum err space_get(struct space_apply *apply, struct bytes key, struct apply_row *ret_row)
{
	struct full_name full;
	enum err e = store_name(apply->space, key, &full);

	if (!e)
		e = apply_get_or_lost(apply->store, full.bytes, ret_row);
	if (!e && ret_row->live)
		ret_row->kv.key = found_name(apply->space, ret_row->kv.key, key);
	free(full.heap);
	return e;
}

static enum err write_outside(struct apply *store, const struct space_row *row, const struct kv *kv)
{
	enum err e;

	if (!row->is_own)
		return row->is_deleted ? apply_delete(store, kv->key, row->meta, row->is_visible)
				       : apply_put(store, kv, row->meta, row->is_visible);
	e = apply_note(store, kv->key);
	if (e)
		return e;
	return row->is_deleted ? apply_own_delete(store, kv->key, row->meta, row->is_visible)
			       : apply_own_put(store, kv, row->meta);
}

enum err space_write(struct space_apply *apply, const struct space_row *row)
{
	struct kv outside = row->kv;
	struct full_name full;
	enum err e = store_name(apply->space, row->kv.key, &full);

	outside.key = full.bytes;
	if (!e)
		e = write_outside(apply->store, row, &outside);
	free(full.heap);
	return e;
}

enum err space_note(struct space_apply *apply, struct bytes key)
{
	struct full_name full;
	enum err e = store_name(apply->space, key, &full);

	if (!e)
		e = apply_note(apply->store, full.bytes);
	free(full.heap);
	return e;
}

int64_t space_revision(const struct space_apply *apply)
{
	return apply_revision(apply->store);
}

enum err space_next_revision(struct space_apply *apply)
{
	return apply_next_revision(apply->store);
}

enum err space_set_state(struct space_apply *apply, struct record_name name, struct bytes value)
{
	struct full_name full;
	enum err e = record_outside(apply->space, &name, &full);

	if (!e)
		e = apply_set_state(apply->store, full.bytes, value);
	free(full.heap);
	return e;
}

enum err space_get_state(struct space_apply *apply, struct record_name name, bool *ret_found,
			 struct bytes *ret_value)
{
	struct full_name full;
	enum err e = record_outside(apply->space, &name, &full);

	if (!e)
		e = apply_get_state(apply->store, full.bytes, ret_found, ret_value);
	free(full.heap);
	return e;
}

enum err space_delete_state(struct space_apply *apply, struct record_name name)
{
	struct full_name full;
	enum err e = record_outside(apply->space, &name, &full);

	if (!e)
		e = apply_delete_state(apply->store, full.bytes);
	free(full.heap);
	return e;
}

static enum err record_two(const struct space *space, const struct record_name *from,
			   const struct record_name *end, struct full_name ret_name[2])
{
	enum err e = record_outside(space, from, &ret_name[0]);
	enum err failed = record_outside(space, end, &ret_name[1]);

	return e ? e : failed;
}

enum err space_delete_states(struct space_apply *apply, struct record_name from,
			     struct record_name end, int64_t limit)
{
	struct full_name range[2];
	int64_t deleted;
	enum err e = record_two(apply->space, &from, &end, range);

	if (!e)
		e = apply_delete_states(apply->store, range[0].bytes, range[1].bytes, limit,
					&deleted);
	range_fini(range);
	return e;
}

/* --- records ---------------------------------------------------------------------------------- */

struct record_visit {
	const struct space *space;
	state_visit_fn *fn;
	void *context;
};

static bool visit_record(void *context, struct bytes name, struct bytes value)
{
	const struct record_visit *visit = context;

	return visit->fn(visit->context, without(visit->space->records, name), value);
}

enum err space_state_scan(struct space_reader *reader, struct record_name from,
			  struct record_name end, state_visit_fn *fn, void *context)
{
	struct record_visit visit = {reader->space, fn, context};
	struct full_name range[2];
	enum err e = record_two(reader->space, &from, &end, range);

	if (!e)
		e = store_state_scan(reader->store, range[0].bytes, range[1].bytes, visit_record,
				     &visit);
	range_fini(range);
	return e;
}

enum err space_state_get(struct space_reader *reader, struct record_name name, struct arena *arena,
			 bool *ret_found, struct bytes *ret_value)
{
	struct full_name full;
	enum err e = record_outside(reader->space, &name, &full);

	if (!e)
		e = store_state_get(reader->store, full.bytes, arena, ret_found, ret_value);
	free(full.heap);
	return e;
}

/* --- the log ---------------------------------------------------------------------------------- */

struct log_visit {
	const struct space *space;
	log_visit_fn *fn;
	void *context;
};

static enum err visit_row(void *context, const struct log_row *row)
{
	const struct log_visit *visit = context;
	struct log_row inside = *row;
	uint8_t room[SPACE_NAME_BYTES];

	if (!space_holds(visit->space, row->key))
		return ERR_OK;
	inside.key = space_inside(visit->space, row->key, room);
	return visit->fn(visit->context, &inside);
}

enum err space_log(struct space_reader *reader, const struct log_op *op, log_visit_fn *fn,
		   void *context, int64_t *ret_to)
{
	struct log_visit visit = {reader->space, fn, context};
	struct log_op outside = *op;
	struct full_name range[2];
	enum err e;

	assert(!op->key.size);
	if (!reader->space->keys.size)
		return store_log(reader->store, op, visit_row, &visit, ret_to);
	e = bound_two(reader->space, SPACE_BEGIN, SPACE_END, range);
	outside.key = range[0].bytes;
	outside.end = range[1].bytes;
	if (!e)
		e = store_log(reader->store, &outside, visit_row, &visit, ret_to);
	range_fini(range);
	return e;
}

enum err space_log_all(struct space_reader *reader, int64_t from, int64_t to, log_visit_fn *fn,
		       void *context, const bool *is_over)
{
	struct log_op op = {.from = from,
			    .to = to,
			    .rows_max = PAGE_KEYS_MAX,
			    .bytes_max = WINDOW_BYTES_DEFAULT,
			    .no_values = true};
	enum err e = ERR_OK;

	for (; !e && from < to && !(is_over && *is_over); op.from = from)
		e = space_log(reader, &op, fn, context, &from);
	return e;
}

enum err space_key_at(struct space_reader *reader, struct bytes key, int64_t revision,
		      struct arena *arena, struct apply_row *ret_row)
{
	struct full_name full;
	enum err e = store_name(reader->space, key, &full);

	if (!e)
		e = store_key_at_or_lost(reader->store, full.bytes, revision, arena, ret_row);
	if (!e && ret_row->live)
		ret_row->kv.key = found_name(reader->space, ret_row->kv.key, key);
	free(full.heap);
	return e;
}

/* --- all keys --------------------------------------------------------------------------------- */

enum err space_keys_open(struct space_reader *reader, const struct keys_op *op,
			 struct store_keys **ret_keys, int64_t *ret_revision)
{
	struct keys_op outside = *op;
	struct full_name range[2];
	enum err e;

	assert(!range_is_single(op->end));
	outside.allows_lost = true;
	if (!reader->space->keys.size)
		return store_keys_open(reader->store, &outside, ret_keys, ret_revision);
	/* The site's range, cut to what it has here. */
	if (bytes_compare(op->key, SPACE_BEGIN) < 0)
		outside.key = SPACE_BEGIN;
	if (range_is_open(op->end) || bytes_compare(op->end, SPACE_END) > 0)
		outside.end = SPACE_END;
	e = bound_two(reader->space, outside.key, outside.end, range);
	outside.key = range[0].bytes;
	outside.end = range[1].bytes;
	if (!e)
		e = store_keys_open(reader->store, &outside, ret_keys, ret_revision);
	range_fini(range);
	return e;
}

enum err space_keys_next(struct space_reader *reader, struct store_keys *keys,
			 struct keys_row *ret_row, bool *ret_found)
{
	enum err e;

	do
		e = store_keys_next(keys, ret_row, ret_found);
	while (!e && *ret_found && !space_holds(reader->space, ret_row->key));
	if (!e && *ret_found)
		ret_row->key = space_inside(reader->space, ret_row->key, reader->name);
	return e;
}

enum err space_keys_get(struct space_reader *reader, struct store_keys *keys, struct bytes key,
			struct keys_row *ret_row, bool *ret_found)
{
	struct full_name full;
	enum err e = store_name(reader->space, key, &full);

	if (!e)
		e = store_keys_get(keys, full.bytes, ret_row, ret_found);
	if (!e && *ret_found)
		ret_row->key = found_name(reader->space, ret_row->key, key);
	free(full.heap);
	return e;
}

static enum err read_range(struct space_reader *reader, struct range_op op, struct arena *arena,
			   struct range_result *ret_result)
{
	struct full_name range[2];
	enum err e = bound_two(reader->space, op.key, op.end, range);

	op.key = range[0].bytes;
	op.end = range[1].bytes;
	if (!e)
		e = store_range(reader->store, &op, arena, ret_result);
	range_fini(range);
	return e;
}

enum err space_count(struct space_reader *reader, struct bytes from, struct bytes end,
		     struct arena *arena, int64_t *ret_count)
{
	const struct range_op op = {.key = from, .end = end, .count_only = true};
	struct range_result result;
	enum err e = read_range(reader, op, arena, &result);

	if (!e)
		*ret_count = result.count;
	return e;
}

enum err space_find(struct space_reader *reader, struct bytes from, struct bytes end,
		    struct arena *arena, struct bytes *ret_key)
{
	const struct range_op op = {.key = from, .end = end, .limit = 1, .keys_only = true};
	struct range_result result;
	enum err e = read_range(reader, op, arena, &result);

	*ret_key = BYTES_LITERAL("");
	if (e || !result.kv_count)
		return e;
	*ret_key = space_inside(reader->space, result.kvs[0].key, reader->name);
	if (reader->space->inside.size && !arena_copy(arena, *ret_key, ret_key))
		e = fault(ERR_NOMEM, "a key");
	return e;
}
