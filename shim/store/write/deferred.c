/* SPDX-License-Identifier: Apache-2.0 */
/* deferred.c - the buffer of deferred rows.  deferred_batch.c decides which rows enter it. */
#include "shim/store/write/deferred.h"

#include "shim/store/event_make.h"

#include <assert.h>
#include <stdlib.h>

enum err deferred_new(int64_t head, int64_t reserved, struct deferred **ret_deferred)
{
	struct deferred *deferred = calloc(1, sizeof(*deferred));

	if (!deferred)
		return fault(ERR_NOMEM, "the buffer for deferred writes");
	pthread_rwlock_init(&deferred->lock, NULL);
	atomic_init(&deferred->settled, head);
	atomic_init(&deferred->required, head);
	deferred->reserved = reserved;
	*ret_deferred = deferred;
	return ERR_OK;
}

void deferred_free(struct deferred *deferred)
{
	if (!deferred)
		return;
	deferred_settle(deferred, atomic_load(&deferred->settled));
	pthread_rwlock_destroy(&deferred->lock);
	free(deferred);
}

/* The caller holds the lock. */
static const struct row *find_row(const struct deferred *deferred, int64_t rev)
{
	size_t first = 0, end = deferred->count;

	while (first < end) {
		size_t middle = first + (end - first) / 2;

		if (deferred->rows[middle].rev < rev)
			first = middle + 1;
		else
			end = middle;
	}
	return first < deferred->count && deferred->rows[first].rev == rev ? &deferred->rows[first]
									   : NULL;
}

static bool read_value(void *context, int64_t row, size_t value_bytes, uint8_t *room)
{
	struct deferred *deferred = context;
	const struct row *found;

	pthread_rwlock_rdlock(&deferred->lock);
	found = find_row(deferred, row);
	if (found) {
		assert(found->value.size == value_bytes);
		if (value_bytes)
			memcpy(room, found->value.data, value_bytes);
	}
	pthread_rwlock_unlock(&deferred->lock);
	return found;
}

struct uncommitted_rows deferred_rows(struct deferred *deferred)
{
	return (struct uncommitted_rows){read_value, deferred, &deferred->settled};
}

size_t deferred_events(struct deferred *deferred, int64_t from, int64_t to,
		       struct event_batch **batches, size_t max)
{
	size_t count = 0;

	pthread_rwlock_rdlock(&deferred->lock);
	for (size_t i = 0; i < deferred->event_count && count < max; i++) {
		int64_t revision = event_batch_revision(deferred->events[i]);

		if (revision >= from && revision <= to)
			batches[count++] = event_batch_ref(deferred->events[i]);
	}
	pthread_rwlock_unlock(&deferred->lock);
	return count;
}

size_t deferred_leases(struct deferred *deferred,
		       struct group_lease ret_leases[DEFERRED_LEASES_MAX])
{
	size_t count;

	pthread_rwlock_rdlock(&deferred->lock);
	count = deferred->are_leases_stored ? 0 : deferred->lease_count;
	memcpy(ret_leases, deferred->leases, count * sizeof(*ret_leases));
	pthread_rwlock_unlock(&deferred->lock);
	return count;
}

bool deferred_has_grant(struct deferred *deferred, int64_t id)
{
	bool is_found = false;

	if (!deferred)
		return false;
	pthread_rwlock_rdlock(&deferred->lock);
	for (size_t i = 0; i < deferred->lease_count && !is_found; i++)
		is_found = deferred->leases[i].id == id && deferred->leases[i].ttl_seconds;
	pthread_rwlock_unlock(&deferred->lock);
	return is_found;
}

/* --- the writer ------------------------------------------------------------------------------ */

static size_t row_bytes(const struct row *row)
{
	return row->key.size + row->value.size + row->meta.size;
}

static struct row row_of(const struct change *change)
{
	const struct kv *kv = &change->event.kv;

	return (struct row){
		.rev = change->row,
		.key = kv->key,
		.create_revision = kv->create_revision,
		.version = kv->version,
		.lease = kv->lease,
		.flags = change->flags,
		.meta = change->meta,
		.value = kv->value,
	};
}

static void take_bytes(uint8_t **room, struct bytes *bytes)
{
	if (bytes->size)
		memcpy(*room, bytes->data, bytes->size);
	bytes->data = *room;
	*room += bytes->size;
}

/* Copies the row's bytes into one allocation.  The key comes first, so free_rows() frees the
 * key. */
static bool copy_row(struct row *row)
{
	uint8_t *room = malloc(row_bytes(row) + 1);

	if (!room)
		return false;
	take_bytes(&room, &row->key);
	take_bytes(&room, &row->value);
	take_bytes(&room, &row->meta);
	return true;
}

static void free_rows(struct row *rows, size_t count)
{
	for (size_t i = 0; i < count; i++)
		free((uint8_t *)(uintptr_t)rows[i].key.data);
}

/* Copies all rows, or none. */
static bool copy_rows(const struct deferred_group *group, struct row *rows, size_t *ret_bytes)
{
	*ret_bytes = 0;
	for (size_t i = 0; i < group->change_count; i++) {
		rows[i] = row_of(&group->changes[i]);
		if (!copy_row(&rows[i])) {
			free_rows(rows, i);
			return false;
		}
		*ret_bytes += row_bytes(&rows[i]);
	}
	return true;
}

bool deferred_stage(struct deferred *deferred, const struct deferred_group *group)
{
	struct row *rows = &deferred->rows[deferred->count]; /* not visible until `count` grows */
	size_t bytes;

	assert(!deferred->staged_count && !deferred->staged_lease_count);
	if (deferred->count + group->change_count > DEFERRED_ROWS_MAX ||
	    deferred->lease_count + group->lease_count > DEFERRED_LEASES_MAX ||
	    !copy_rows(group, rows, &bytes))
		return false;
	if (deferred->bytes + bytes > DEFERRED_BYTES_MAX) {
		free_rows(rows, group->change_count);
		return false;
	}
	for (size_t i = 0; i < group->lease_count; i++)
		deferred->leases[deferred->lease_count + i] = group->leases[i];
	deferred->staged_count = group->change_count;
	deferred->staged_bytes = bytes;
	deferred->staged_lease_count = group->lease_count;
	return true;
}

void deferred_add_staged(struct deferred *deferred, struct event_batch *const *events,
			 size_t event_count, int64_t now_ns)
{
	assert(event_count <= deferred->staged_count);
	for (size_t i = deferred->count; i < deferred->count + deferred->staged_count; i++) {
		int64_t revision = row_main(deferred->rows[i].rev);

		/* After a crash, the store continues above the reserved revisions. */
		assert(revision > atomic_load(&deferred->settled) &&
		       revision <= deferred->reserved);
		assert(!i || deferred->rows[i - 1].rev < deferred->rows[i].rev);
	}
	if (deferred_is_empty(deferred))
		deferred->due_ns = now_ns + DEFERRED_HOLD_NS;
	pthread_rwlock_wrlock(&deferred->lock);
	deferred->count += deferred->staged_count;
	deferred->lease_count += deferred->staged_lease_count;
	for (size_t i = 0; i < event_count; i++)
		deferred->events[deferred->event_count++] = event_batch_ref(events[i]);
	pthread_rwlock_unlock(&deferred->lock);
	deferred->bytes += deferred->staged_bytes;
	deferred->staged_count = deferred->staged_bytes = deferred->staged_lease_count = 0;
}

void deferred_drop_staged(struct deferred *deferred)
{
	if (!deferred)
		return;
	free_rows(&deferred->rows[deferred->count], deferred->staged_count);
	deferred->staged_count = deferred->staged_bytes = deferred->staged_lease_count = 0;
}

bool deferred_is_empty(const struct deferred *deferred)
{
	return !deferred->count && !deferred->lease_count;
}

int64_t deferred_due_ns(const struct deferred *deferred)
{
	return deferred_is_empty(deferred) ? INT64_MAX : deferred->due_ns;
}

void deferred_postpone(struct deferred *deferred, int64_t now_ns)
{
	if (deferred && deferred->due_ns < now_ns + DEFERRED_AGAIN_NS)
		deferred->due_ns = now_ns + DEFERRED_AGAIN_NS;
}

enum err deferred_insert(struct deferred *deferred, struct conn *conn)
{
	enum err e = ERR_OK;

	for (size_t i = 0; i < deferred->lease_count && !e; i++)
		e = conn_lease_write(conn, deferred->leases[i].id, deferred->leases[i].ttl_seconds);
	for (size_t i = 0; i < deferred->count && !e; i++)
		e = conn_row_insert(conn, &deferred->rows[i]);
	return e;
}

void deferred_note_commit(struct deferred *deferred)
{
	assert(!deferred->staged_count); /* A group is either deferred or committed. */
	deferred->reserved = deferred->reserving;
	pthread_rwlock_wrlock(&deferred->lock);
	deferred->are_leases_stored = deferred->lease_count > 0;
	pthread_rwlock_unlock(&deferred->lock);
}

void deferred_settle(struct deferred *deferred, int64_t head)
{
	struct event_batch *events[DEFERRED_ROWS_MAX];
	size_t event_count = deferred->event_count;

	assert(head >= atomic_load(&deferred->settled));
	atomic_store_explicit(&deferred->settled, head, memory_order_release);
	if (deferred_is_empty(deferred))
		return;
	pthread_rwlock_wrlock(&deferred->lock);
	free_rows(deferred->rows, deferred->count);
	memcpy(events, deferred->events, event_count * sizeof(*events));
	deferred->count = deferred->event_count = deferred->lease_count = 0;
	deferred->are_leases_stored = false;
	pthread_rwlock_unlock(&deferred->lock);
	deferred->bytes = 0;
	for (size_t i = 0; i < event_count; i++)
		event_batch_unref(events[i]);
}
