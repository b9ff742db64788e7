/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/divergence/divergence_log.h"

#include "shim/base/limits.h"
#include "shim/pair/divergence/change_record.h"
#include "shim/pair/mistakes.h"
#include "shim/store/apply_lease.h"

#include <stdlib.h>

#define PREFIX "pair/fork/"
#define CLEAN_RECORDS 1000
#define UNREADABLE "cannot decode the record of a key's value before the split"

static const char own_rule; /* marks keys for which sync has no rule */

/* --- names and values ------------------------------------------------------------------------- */

static struct divergence_log_base found_in(const struct apply_row *row)
{
	return (struct divergence_log_base){row->live, row->kv.value, row->meta,
					    row->visible_revision, row->live ? row->kv.lease : 0};
}

static Kedge__Stream__PairBase record_of(int64_t since, struct bytes key,
					 const struct divergence_log_base *before)
{
	Kedge__Stream__PairBase record = KEDGE__STREAM__PAIR_BASE__INIT;

	record.fork = since;
	record.key = data_of(key);
	record.was = before->was;
	record.value = data_of(before->was ? before->value : bytes_of(NULL, 0));
	record.meta = data_of(before->meta);
	record.revision = before->revision;
	record.lease = before->lease;
	return record;
}

static enum err put(struct apply *apply, const Kedge__Stream__PairBase *before)
{
	uint8_t name[DIVERGENCE_NAME_BYTES];

	return change_record_put(apply, change_record_name(PREFIX, bytes_in(before->key), name),
				 &before->base);
}

/* The caller frees the record.  It is NULL if the key has no record from the split `since`. */
static enum err find(struct apply *apply, int64_t since, struct bytes key,
		     Kedge__Stream__PairBase **ret_before)
{
	Kedge__Stream__PairBase *before;
	struct bytes record;
	uint8_t name[DIVERGENCE_NAME_BYTES];
	bool found = false;
	enum err e = apply_get_state(apply, change_record_name(PREFIX, key, name), &found, &record);

	*ret_before = NULL;
	if (e || !found)
		return e;
	before = kedge__stream__pair_base__unpack(NULL, record.size, record.data);
	if (!before)
		return fault(ERR_DAMAGED, UNREADABLE);
	if (before->fork == since)
		*ret_before = before;
	else
		kedge__stream__pair_base__free_unpacked(before, NULL);
	return ERR_OK;
}

/* --- the hook --------------------------------------------------------------------------------- */

static const void *in_scope(void *context, struct bytes key)
{
	const struct divergence_log *log = context;
	const struct store_stamp *inner = &log->inner;
	const void *rule = inner->stamp ? inner->in_scope(inner->context, key) : NULL;

	return !rule && atomic_load_explicit(&log->since, memory_order_relaxed) ? &own_rule : rule;
}

static void note_deletion(const struct apply *apply, Kedge__Stream__PairBase *record)
{
	const struct lease_end end = apply_lease_end(apply);

	record->ended_lease = end.id;
	if (!end.id)
		record->deletion = KEDGE__STREAM__PAIR_DELETION__PAIR_DELETION_CLIENT;
	else if (end.is_expired)
		record->deletion = KEDGE__STREAM__PAIR_DELETION__PAIR_DELETION_LEASE_EXPIRED;
	else
		record->deletion = KEDGE__STREAM__PAIR_DELETION__PAIR_DELETION_LEASE_REVOKED;
}

/* The first write of a key creates its record.  Every delete stores its cause there. */
static enum err note_write(const struct divergence_log *log, struct apply *apply, struct bytes key,
			   bool is_delete)
{
	int64_t since = atomic_load(&log->since);
	Kedge__Stream__PairBase *noted = NULL, record;
	struct divergence_log_base before;
	struct apply_row row;
	enum err e = since ? find(apply, since, key, &noted) : ERR_OK;

	if (e || !since)
		return e;
	if (noted) {
		if (is_delete) {
			note_deletion(apply, noted);
			e = put(apply, noted);
		}
		kedge__stream__pair_base__free_unpacked(noted, NULL);
		return e;
	}
	e = apply_get_or_lost(apply, key, &row); /* a lost base makes the write a conflict */
	if (e)
		return e;
	before = found_in(&row);
	record = record_of(since, key, &before);
	if (is_delete)
		note_deletion(apply, &record);
	return put(apply, &record);
}

static enum err note(void *context, struct apply *apply, struct bytes key)
{
	return note_write(context, apply, key, false);
}

static enum err stamp(void *context, struct apply *apply, const struct stamp_row *row,
		      struct bytes *ret_meta)
{
	const struct divergence_log *log = context;
	enum err e = note_write(log, apply, row->key, row->tombstone);

	if (e || row->rule == &own_rule)
		return e;
	return log->inner.stamp(log->inner.context, apply, row, ret_meta);
}

/* An in-flight write is part of the state with which this member continued. */
static struct divergence_log_base noted_in(const Kedge__Stream__PairBase *noted)
{
	const Kedge__Stream__PairInFlight *late = noted->late;

	if (late)
		return (struct divergence_log_base){late->is, bytes_in(late->value),
						    bytes_in(late->meta), late->revision, 0};
	return (struct divergence_log_base){noted->was, bytes_in(noted->value),
					    bytes_in(noted->meta), noted->revision, noted->lease};
}

/* A key without a record has not been written since the split. */
enum err divergence_log_base(const struct divergence_log *log, struct apply *apply,
			     struct bytes key, struct arena *arena,
			     struct divergence_log_base *ret_before)
{
	int64_t since = atomic_load(&log->since);
	Kedge__Stream__PairBase *noted = NULL;
	struct apply_row row;
	enum err e = since ? find(apply, since, key, &noted) : ERR_OK;

	*ret_before = (struct divergence_log_base){0};
	if (e || !since)
		return e;
	if (!noted) {
		e = apply_get(apply, key, &row);
		if (!e)
			*ret_before = found_in(&row);
		return e;
	}
	*ret_before = noted_in(noted);
	if (!arena_copy(arena, ret_before->value, &ret_before->value) ||
	    !arena_copy(arena, ret_before->meta, &ret_before->meta))
		e = fault(ERR_NOMEM, "the value of a key before the split");
	kedge__stream__pair_base__free_unpacked(noted, NULL);
	return e;
}

struct in_flight_scan {
	const struct divergence_log *log;
	struct apply *apply;
	struct store_reader *reader;
	int64_t common;
};

static enum err note_row(void *context, const struct log_row *row)
{
	const struct in_flight_scan *late = context;
	Kedge__Stream__PairInFlight written = KEDGE__STREAM__PAIR_IN_FLIGHT__INIT;
	Kedge__Stream__PairBase record;
	struct divergence_log_base before;
	struct apply_row old = {0};
	struct arena arena;
	enum err e;

	if (row->invisible && row->merged)
		return ERR_OK;
	written.revision = row->revision;
	written.is = !row->tombstone;
	written.value = data_of(row->tombstone ? bytes_of(NULL, 0) : row->value);
	written.meta = data_of(row->meta);
	arena_init(&arena, STATE_VALUE_BYTES_MAX);
	e = store_key_at(late->reader, row->key, late->common, &arena, &old);
	before = found_in(&old);
	record = record_of(atomic_load(&late->log->since), row->key, &before);
	record.late = &written;
	if (!e)
		e = put(late->apply, &record);
	arena_fini(&arena);
	return e;
}

enum err divergence_log_record_in_flight(const struct divergence_log *log, struct apply *apply,
					 struct store *store, int64_t common)
{
	struct in_flight_scan late = {.log = log, .apply = apply, .common = common};
	struct log_op op = {.from = common,
			    .to = store_settled(store), /* deferred writes are not merged */
			    .rows_max = SIZE_MAX,
			    .bytes_max = SIZE_MAX};
	enum err e = atomic_load(&log->since) ? store_reader_new(store, &late.reader) : ERR_OK;

	while (!e && late.reader && op.from < op.to)
		e = store_log(late.reader, &op, note_row, &late, &op.from);
	store_reader_free(late.reader);
	return e;
}

struct store_stamp divergence_log_hook(struct divergence_log *log, const struct store_stamp *inner)
{
	log->inner = *inner;
	return (struct store_stamp){in_scope, stamp, note, log, inner->is_spent};
}

void divergence_log_set_split(struct divergence_log *log, int64_t since)
{
	atomic_store(&log->since, since);
}

/* --- reading the changes ---------------------------------------------------------------------- */

struct change_scan {
	struct store_reader *reader;
	struct divergence_cursor *cursor;
	size_t bytes_max;
	struct arena *arena;
	struct divergence_log_changes changes;
	size_t room;
	enum err e;
};

static bool make_room(struct change_scan *reading)
{
	struct divergence_log_changes *changes = &reading->changes;
	Kedge__Stream__PairChange **list;

	if (changes->count < reading->room)
		return true;
	reading->room = reading->room ? 2 * reading->room : 64;
	list = arena_calloc(reading->arena, reading->room, sizeof(*list));
	if (!list)
		return false;
	if (changes->count)
		memcpy(list, changes->list, changes->count * sizeof(*list));
	changes->list = list;
	return true;
}

static bool copy_late(struct change_scan *reading, const Kedge__Stream__PairInFlight *late,
		      Kedge__Stream__PairChange *change)
{
	struct bytes value, meta;

	if (!late)
		return true;
	change->late = arena_alloc(reading->arena, sizeof(*change->late));
	if (!change->late || !arena_copy(reading->arena, bytes_in(late->value), &value) ||
	    !arena_copy(reading->arena, bytes_in(late->meta), &meta))
		return false;
	kedge__stream__pair_in_flight__init(change->late);
	change->late->revision = late->revision;
	change->late->is = late->is;
	change->late->value = data_of(value);
	change->late->meta = data_of(meta);
	return true;
}

static enum err read_now(struct change_scan *reading, Kedge__Stream__PairChange *change)
{
	struct range_op op = {.key = bytes_in(change->key)};
	struct range_result now = {0};
	struct apply_row row = {0};
	enum err e = store_range(reading->reader, &op, reading->arena, &now);

	if (!e && (change->before_meta.len || (change->late && change->late->meta.len)))
		e = store_key_at(reading->reader, op.key, now.revision, reading->arena, &row);
	if (e)
		return e;
	change->is = now.kv_count;
	change->after_meta = data_of(row.meta);
	if (now.kv_count) {
		change->after = data_of(now.kvs[0].value);
		change->lease = now.kvs[0].lease;
	}
	return ERR_OK;
}

/* Copies the record, whose memory is valid only during the scan.  A key that has returned to its
 * base state is sent too, because the peer may have merged an intermediate value. */
static enum err add(struct change_scan *reading, const Kedge__Stream__PairBase *before)
{
	Kedge__Stream__PairChange *change = arena_alloc(reading->arena, sizeof(*change));
	struct bytes key, value, meta;
	enum err e;

	if (!change || !make_room(reading) ||
	    !arena_copy(reading->arena, bytes_in(before->key), &key) ||
	    !arena_copy(reading->arena, bytes_in(before->value), &value) ||
	    !arena_copy(reading->arena, bytes_in(before->meta), &meta))
		return fault(ERR_NOMEM, "a change for the other member");
	kedge__stream__pair_change__init(change);
	change->key = data_of(key);
	change->was = before->was;
	change->before = data_of(value);
	change->before_meta = data_of(meta);
	change->before_lease = before->lease;
	change->deletion = before->deletion;
	change->ended_lease = before->ended_lease;
	if (!copy_late(reading, before->late, change))
		return fault(ERR_NOMEM, "a change for the other member");
	e = read_now(reading, change);
	if (e)
		return e;
	reading->changes.list[reading->changes.count++] = change;
	reading->changes.bytes +=
		key.size + value.size + change->after.len + meta.size + change->after_meta.len;
	return ERR_OK;
}

static bool visit(void *context, struct bytes name, struct bytes value)
{
	struct change_scan *reading = context;
	Kedge__Stream__PairBase *before =
		kedge__stream__pair_base__unpack(NULL, value.size, value.data);

	if (!before || name.size >= DIVERGENCE_NAME_BYTES)
		reading->e = fault(ERR_DAMAGED, UNREADABLE);
	else if (before->fork == reading->cursor->since)
		reading->e = add(reading, before);
	if (before)
		kedge__stream__pair_base__free_unpacked(before, NULL);
	reading->changes.is_all = reading->changes.bytes < reading->bytes_max;
	if (reading->e || reading->changes.is_all)
		return !reading->e;
	memcpy(reading->cursor->name, name.data, name.size);
	reading->cursor->name[name.size] = 0;
	reading->cursor->size = name.size + 1;
	return false;
}

enum err divergence_log_read(struct store_reader *reader, struct divergence_cursor *cursor,
			     size_t bytes_max, struct arena *arena,
			     struct divergence_log_changes *ret_changes)
{
	struct change_scan reading = {.reader = reader,
				      .cursor = cursor,
				      .bytes_max = bytes_max,
				      .arena = arena,
				      .changes.is_all = true};
	struct bytes from =
		cursor->size ? bytes_of(cursor->name, cursor->size) : BYTES_LITERAL(PREFIX);
	enum err e;

	cursor->size = 0;
	e = store_state_scan(reader, from, BYTES_LITERAL("pair/fork0"), visit, &reading);
	if (!e)
		e = reading.e;
	*ret_changes = reading.changes;
	return e;
}

enum err divergence_log_shares_lease(struct store_reader *reader, int64_t since, struct bytes key,
				     int64_t lease, bool *ret_shares)
{
	Kedge__Stream__PairBase *before = NULL;
	struct bytes record;
	struct arena arena;
	uint8_t name[DIVERGENCE_NAME_BYTES];
	bool found = false;
	enum err e;

	arena_init(&arena, 2 * STATE_VALUE_BYTES_MAX);
	e = store_state_get(reader, change_record_name(PREFIX, key, name), &arena, &found, &record);
	if (!e && found) {
		before = kedge__stream__pair_base__unpack(NULL, record.size, record.data);
		e = before ? ERR_OK : fault(ERR_DAMAGED, UNREADABLE);
	}
	if (!e)
		*ret_shares = !before || before->fork != since || before->lease == lease;
	if (before)
		kedge__stream__pair_base__free_unpacked(before, NULL);
	arena_fini(&arena);
	return e;
}

/* --- settling merged changes ------------------------------------------------------------------ */

static bool is_sent(const struct apply_row *row, const struct divergence_log_base *sent)
{
	return row->live == sent->was && (!row->live || bytes_equal(row->kv.value, sent->value)) &&
	       (!sent->meta.size || bytes_equal(row->meta, sent->meta));
}

static enum err settle(struct apply *apply, int64_t since, const Kedge__Stream__PairChange *change)
{
	struct bytes key = bytes_in(change->key);
	const struct divergence_log_base sent = {.was = change->is,
						 .value = bytes_in(change->after),
						 .meta = bytes_in(change->after_meta),
						 .lease = change->lease};
	Kedge__Stream__PairBase record = record_of(since, key, &sent), *noted;
	struct apply_row row;
	uint8_t name[DIVERGENCE_NAME_BYTES];
	enum err e = apply_get(apply, key, &row);

	if (e)
		return e;
	if (is_sent(&row, &sent) || has_mistake(ALL_COMMON))
		return apply_delete_state(apply, change_record_name(PREFIX, key, name));
	e = find(apply, since, key, &noted);
	if (noted) {
		record.deletion = noted->deletion;
		record.ended_lease = noted->ended_lease;
		kedge__stream__pair_base__free_unpacked(noted, NULL);
	}
	return e ? e : put(apply, &record);
}

enum err divergence_log_settle(struct apply *apply, int64_t since,
			       const Kedge__Stream__PairMergeBatch *sent)
{
	enum err e = ERR_OK;

	for (size_t i = 0; i < sent->n_changes && !e; i++)
		e = settle(apply, since, sent->changes[i]);
	return e;
}

enum err divergence_log_clean(struct apply *apply, bool *ret_left)
{
	int64_t deleted = 0;
	enum err e = apply_delete_states(apply, BYTES_LITERAL(PREFIX), BYTES_LITERAL("pair/fork0"),
					 CLEAN_RECORDS, &deleted);

	*ret_left = deleted == CLEAN_RECORDS;
	return e;
}
