/* SPDX-License-Identifier: Apache-2.0 */
/* ops.c - what each kind of op does inside a batch, but for transactions (txn.c), alarms
 * (alarms.c) and sync (apply.c).
 *
 * Rule: an op is checked before its first write, so that an answer leaves nothing to undo.
 * Source: etcd's server/etcdserver/txn/put.go, delete.go, apply/ and server/lease/lessor.go. */
#include "shim/store/write/batch.h"

#include "shim/store/apply_lease.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>

#define EXPIRY_RETRY_NS (60 * NS_PER_SECOND) /* for a lease with an unreadable value */

/* --- reading inside the batch ---------------------------------------------------------------- */

enum err batch_kv(struct batch *batch, struct bytes key, const struct version *version,
		  struct arena *arena, struct kv *ret_kv)
{
	struct kv kv = {
		.create_revision = version->create_revision,
		.mod_revision = row_main(version->row),
		.version = version->version,
		.lease = version->lease,
	};
	uint8_t *room;
	enum err e;

	if (!arena)
		arena = &batch->scratch;
	room = arena_alloc(arena, version->value_bytes + 1u);
	if (!room || !arena_copy(arena, key, &kv.key))
		return fault(ERR_NOMEM, "a value of %u bytes", version->value_bytes);
	e = conn_value_read(batch->conn, version->row, version->value_bytes, room);
	if (e)
		return e;
	kv.value = bytes_of(room, version->value_bytes);
	*ret_kv = kv;
	return ERR_OK;
}

struct key_list {
	struct arena *arena;
	struct bytes *keys;
	size_t count;
	size_t capacity;
	bool failed;
};

static bool collect_key(void *context, struct bytes key, const struct version *version)
{
	struct key_list *list = context;

	(void)version;
	if (list->count == list->capacity) {
		size_t capacity = list->capacity ? 2 * list->capacity : 16;
		struct bytes *keys = arena_calloc(list->arena, capacity, sizeof(*keys));

		if (!keys) {
			list->failed = true;
			return false;
		}
		if (list->count)
			memcpy(keys, list->keys, list->count * sizeof(*keys));
		list->keys = keys;
		list->capacity = capacity;
	}
	list->keys[list->count++] = key;
	return true;
}

enum err batch_keys(struct batch *batch, struct bytes key, struct bytes end,
		    struct bytes **ret_keys, size_t *ret_count)
{
	struct key_list list = {.arena = &batch->scratch};

	index_scan(batch->store->index, key, end, batch_sees(batch), collect_key, &list);
	if (list.failed)
		return fault(ERR_NOMEM, "more than %zu keys to delete", list.count);
	*ret_keys = list.keys;
	*ret_count = list.count;
	return ERR_OK;
}

/* --- put, delete ----------------------------------------------------------------------------- */

static const struct version *live_version(struct batch *batch, struct bytes key,
					  struct version *room)
{
	const struct version *version =
		index_key_get(batch_find(batch, key), batch_sees(batch), room);

	return version && !version->tombstone ? version : NULL;
}

enum err batch_put_check(struct batch *batch, const struct put_op *put)
{
	struct version room;

	if (put->lease && !lease_group_has(&batch->leases, put->lease))
		return ERR_LEASE_NOT_FOUND;
	if ((put->ignore_value || put->ignore_lease) && !live_version(batch, put->key, &room))
		return ERR_KEY_NOT_FOUND;
	return ERR_OK;
}

static enum err check_value(struct batch *batch, const struct row_write *write)
{
	struct apply apply = {.batch = batch, .in_hook = true};
	enum err e;

	if (!batch->store->config.check_put)
		return ERR_OK;
	e = batch->store->config.check_put(batch->store->config.check_context, &apply, write->key,
					   write->value);
	batch_forget_reads(batch);
	return e;
}

enum err batch_put(struct batch *batch, const struct put_op *put, struct arena *arena,
		   struct put_result *ret_result)
{
	const struct version *old = NULL;
	struct version room;
	struct put_result result = {.revision = batch->head + 1};
	struct row_write write = {.key = put->key, .value = put->value, .lease = put->lease};
	enum err e;

	if (put->prev_kv || put->ignore_value || put->ignore_lease)
		old = live_version(batch, put->key, &room);
	if (!old && (put->ignore_value || put->ignore_lease))
		return ERR_KEY_NOT_FOUND; /* an earlier op of the transaction deleted it */
	if (put->ignore_lease)
		write.lease = old->lease;
	if (old && ((put->prev_kv && arena) || put->ignore_value)) {
		result.has_prev = put->prev_kv && arena;
		e = batch_kv(batch, put->key, old, result.has_prev ? arena : NULL, &result.prev);
		if (e)
			return e;
	}
	if (put->ignore_value)
		write.value = result.prev.value;
	e = check_value(batch, &write);
	if (!e)
		e = batch_write(batch, &write);
	if (e)
		return e;
	batch->puts++;
	*ret_result = result;
	return ERR_OK;
}

static enum err delete_keys(struct batch *batch, const struct bytes *keys, size_t count)
{
	enum err e = ERR_OK;

	for (size_t i = 0; i < count && !e; i++)
		e = batch_write(batch, &(struct row_write){.key = keys[i], .tombstone = true});
	return e;
}

static enum err delete_prevs(struct batch *batch, const struct bytes *keys, struct arena *arena,
			     struct delete_result *result)
{
	size_t count = (size_t)result->deleted;
	struct version room;
	enum err e = ERR_OK;

	result->prevs = arena_calloc(arena, count, sizeof(*result->prevs));
	if (!result->prevs)
		return fault(ERR_NOMEM, "%zu previous values", count);
	for (size_t i = 0; i < count && !e; i++)
		e = batch_kv(batch, keys[i], live_version(batch, keys[i], &room), arena,
			     &result->prevs[i]);
	result->prev_count = count;
	return e;
}

static enum err check_deletes(struct batch *batch, const struct delete_op *op,
			      const struct bytes *keys, size_t count)
{
	const struct store_config *config = &batch->store->config;
	struct apply apply = {.batch = batch, .in_hook = true};
	enum err e = ERR_OK;

	for (size_t i = 0; config->check_delete && i < count && !e; i++) {
		e = config->check_delete(config->check_context, &apply, keys[i],
					 !range_is_single(op->end));
		batch_forget_reads(batch);
	}
	return e;
}

enum err batch_delete(struct batch *batch, const struct delete_op *op, struct arena *arena,
		      struct delete_result *ret_result)
{
	struct delete_result result = {0};
	struct bytes *keys, one = op->key;
	struct version room;
	size_t count;
	enum err e = ERR_OK;

	if (range_is_single(op->end)) {
		keys = &one;
		count = live_version(batch, op->key, &room) != NULL;
	} else {
		e = batch_keys(batch, op->key, op->end, &keys, &count);
	}
	if (!e)
		e = check_deletes(batch, op, keys, count);
	if (e)
		return e;
	result.deleted = (int64_t)count;
	if (count && op->prev_kv && arena) {
		e = delete_prevs(batch, keys, arena, &result);
		if (e)
			return e;
	}
	e = delete_keys(batch, keys, count);
	if (e)
		return e;
	result.revision = batch_sees(batch);
	batch->deletes += count;
	*ret_result = result;
	return ERR_OK;
}

/* --- leases ---------------------------------------------------------------------------------- */

static enum err new_lease_id(const struct batch *batch, int64_t *ret_id)
{
	int64_t id = 0;

	do {
		if (getrandom(&id, sizeof(id), 0) != (ssize_t)sizeof(id))
			return fault(ERR_STORAGE, "cannot generate random numbers: %s",
				     strerror(errno));
		id &= INT64_MAX;
	} while (!id || lease_group_has(&batch->leases, id));
	*ret_id = id;
	return ERR_OK;
}

enum err batch_lease_grant(struct batch *batch, int64_t id, int64_t ttl_seconds)
{
	enum err e = lease_group_grant(&batch->leases, id, ttl_seconds);

	return e ? e : batch_broken(batch, conn_lease_write(batch->conn, id, ttl_seconds));
}

enum err batch_lease_end(struct batch *batch, int64_t id)
{
	enum err e = lease_group_end(&batch->leases, id);

	return e ? e : batch_broken(batch, conn_lease_write(batch->conn, id, 0));
}

enum err batch_grant(struct batch *batch, int64_t asked_id, int64_t ttl_seconds, int64_t *ret_id,
		     int64_t *ret_ttl_seconds)
{
	int64_t id = asked_id;
	enum err e = ERR_OK;

	if (ttl_seconds > LEASE_TTL_SECONDS_MAX)
		return ERR_LEASE_TTL_TOO_LARGE;
	if (ttl_seconds < LEASE_TTL_SECONDS_MIN)
		ttl_seconds = LEASE_TTL_SECONDS_MIN;
	if (!id)
		e = new_lease_id(batch, &id);
	if (!e)
		e = batch_lease_grant(batch, id, ttl_seconds);
	if (e)
		return e;
	batch->granted++;
	*ret_id = id;
	*ret_ttl_seconds = ttl_seconds;
	return ERR_OK;
}

enum err apply_lease(struct apply *apply, int64_t id, int64_t ttl_seconds)
{
	enum err e;

	assert(!apply->in_hook);
	if (!id || lease_group_has(&apply->batch->leases, id))
		return ERR_OK;
	e = batch_savepoint(apply->batch); /* the function may fail later */
	return e ? e : batch_grant(apply->batch, id, ttl_seconds, &id, &ttl_seconds);
}

static bool collect_lease_key(void *context, struct bytes key)
{
	struct key_list *list = context;
	struct bytes copy;

	/* The lessor's bytes go with the lease, before the events are forgotten. */
	if (!arena_copy(list->arena, key, &copy)) {
		list->failed = true;
		return false;
	}
	return collect_key(list, copy, NULL);
}

static int key_order(const void *a, const void *b)
{
	return bytes_compare(*(const struct bytes *)a, *(const struct bytes *)b);
}

static enum err list_lease_keys(struct batch *batch, int64_t id, struct key_list *list)
{
	lease_group_keys(&batch->leases, id, collect_lease_key, list);
	if (list->failed)
		return fault(ERR_NOMEM, "keys of a lease");
	if (list->count)
		qsort(list->keys, list->count, sizeof(*list->keys), key_order);
	return ERR_OK;
}

/* Deletes the keys that are still attached to the lease, in one revision. */
static enum err delete_attached(struct batch *batch, struct lease_end end, const struct bytes *keys,
				size_t count)
{
	enum err e = ERR_OK;

	batch->ending_lease = end.id;
	batch->is_expiring = end.is_expired;
	for (size_t i = 0; i < count && !e; i++) {
		struct version room;
		const struct version *version = live_version(batch, keys[i], &room);

		if (version && version->lease == end.id)
			e = delete_keys(batch, &keys[i], 1);
	}
	batch->ending_lease = 0;
	return e ? e : batch_end_revision(batch);
}

/* All keys of the lease go in one revision, sorted; without keys there is no revision. */
enum err batch_revoke(struct batch *batch, int64_t id, bool is_expiring)
{
	struct key_list list = {.arena = &batch->scratch};
	enum err e;

	if (!lease_group_has(&batch->leases, id))
		return ERR_LEASE_NOT_FOUND;
	e = list_lease_keys(batch, id, &list);
	if (!e)
		e = delete_attached(batch, (struct lease_end){id, is_expiring}, list.keys,
				    list.count);
	return e ? e : batch_lease_end(batch, id);
}

bool apply_has_lease(const struct apply *apply, int64_t id)
{
	return id && lease_group_has(&apply->batch->leases, id);
}

enum err apply_revoke(struct apply *apply, int64_t id)
{
	enum err e;

	assert(!apply->in_hook);
	if (!apply_has_lease(apply, id))
		return ERR_OK;
	e = batch_savepoint(apply->batch); /* the function may fail later */
	return e ? e : batch_revoke(apply->batch, id, false);
}

struct lease_end apply_lease_end(const struct apply *apply)
{
	return (struct lease_end){apply->batch->ending_lease, apply->batch->is_expiring};
}

enum err batch_expire_if_due(struct batch *batch, int64_t id)
{
	struct store *store = batch->store;
	bool is_due;
	enum err e;

	pthread_mutex_lock(&store->lease_lock);
	is_due = lessor_is_due(store->lessor, id, clock_now_ns(store->config.clock));
	pthread_mutex_unlock(&store->lease_lock);
	/* An op of this batch may have revoked it. */
	if (!is_due || !lease_group_has(&batch->leases, id))
		return ERR_OK;
	e = batch_revoke(batch, id, true);
	batch->expired += !e;
	return e;
}

/* Each key is an op of its own, so that a failure undoes no other deletion. */
static void expire_readable_keys(struct batch *batch, int64_t id)
{
	struct key_list list = {.arena = &batch->scratch};

	if (list_lease_keys(batch, id, &list))
		return;
	for (size_t i = 0; i < list.count && !batch->failed; i++) {
		batch_begin_op(batch);
		batch_end_op(batch, delete_attached(batch, (struct lease_end){id, true},
						    &list.keys[i], 1));
	}
}

enum err batch_expire(struct batch *batch, int64_t lease)
{
	struct store *store = batch->store;
	enum err e;

	batch_begin_op(batch);
	e = batch_end_op(batch, batch_expire_if_due(batch, lease));
	if (e != ERR_DAMAGED || batch->failed)
		return e;
	expire_readable_keys(batch, lease);
	pthread_mutex_lock(&store->lease_lock);
	lessor_postpone(store->lessor, lease, clock_now_ns(store->config.clock), EXPIRY_RETRY_NS);
	pthread_mutex_unlock(&store->lease_lock);
	return e;
}
