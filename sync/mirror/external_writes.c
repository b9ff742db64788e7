/* SPDX-License-Identifier: Apache-2.0 */
/* external_writes.c - imports the writes of apiservers from etcd into the store, whose hook stamps
 * them as client writes.  The hub's own writes also come back as events, and are recognized by
 * their revision. */
#include "sync/mirror/audit.h"

#include "shim/store/sync.h"
#include "sync/core/ledger/row_meta.h"

#include <assert.h>
#include <stdlib.h>

struct external_write *external_write_new(struct bytes key, const struct bytes *value,
					  int64_t mod_revision)
{
	size_t value_bytes = value ? value->size : 0;
	struct external_write *external = calloc(1, sizeof(*external) + key.size + value_bytes);
	uint8_t *data;

	if (!external)
		return NULL;
	data = (uint8_t *)(external + 1);
	memcpy(data, key.data, key.size);
	if (value_bytes)
		memcpy(data + key.size, value->data, value_bytes);
	external->key = bytes_of(data, key.size);
	external->value = bytes_of(data + key.size, value_bytes);
	external->is_delete = !value;
	external->mod_revision = mod_revision;
	list_init(&external->node);
	return external;
}

void external_put_first(struct mirror *mirror, struct external_write *external)
{
	pthread_mutex_lock(&mirror->lock);
	list_append(mirror->external.next, &external->node);
	pthread_mutex_unlock(&mirror->lock);
}

void external_drop(struct list *list)
{
	list_for_each_safe (node, next, list)
		free(container_of(node, struct external_write, node));
	list_init(list);
}

const struct external_write *external_write_of(const struct mirror *mirror, struct bytes key)
{
	for (const struct list *node = mirror->importing.prev; node != &mirror->importing;
	     node = node->prev) {
		const struct external_write *external =
			container_of(node, struct external_write, node);

		if (!external->op.err && bytes_equal(external->key, key))
			return external;
	}
	return NULL;
}

static void on_done(struct op *op)
{
	(void)op; /* finish_external_writes() reads the result */
}

static void fill(struct external_write *external)
{
	struct op *op = &external->op;

	*op = (struct op){.kind = external->is_delete ? OP_DELETE : OP_PUT, .on_done = on_done};
	if (external->is_delete)
		op->in.delete_range = (struct delete_op){.key = external->key};
	else
		op->in.put = (struct put_op){.key = external->key, .value = external->value};
}

static bool is_new(const struct mirror *mirror, const struct external_write *external)
{
	const struct known_key *known = known_find(mirror, external->key);
	const struct external_write *before = external_write_of(mirror, external->key);

	/* Acquiring a site reads values that the watch also delivers. */
	return (!known || external->mod_revision > known->as_of) &&
	       (!before || external->mod_revision > before->mod_revision);
}

/* Whether the key is out of scope but still has sync metadata.  The engine has yet to release the
 * key, and would retry that forever with an outdated version. */
static bool was_replicated(const struct mirror *mirror, struct bytes key)
{
	struct apply_row row;
	struct arena arena;
	bool has;

	arena_init(&arena, CALL_ARENA_BYTES_MAX);
	has = !store_key_at(mirror->reader, key, store_settled(mirror->store), &arena, &row) &&
	      row.live && row.meta.size;
	arena_fini(&arena);
	return has;
}

/* A key that the hook neither stamps nor observes exists only in etcd. */
bool external_is_tracked(const struct mirror *mirror, struct bytes key)
{
	return mirror->config.stamp.in_scope(mirror->config.stamp.context, key) ||
	       was_replicated(mirror, key);
}

/* Returns the next write to import, or NULL if there is none or it exceeds bytes_max.  Drops writes
 * that are already imported or are not replicated. */
static struct external_write *next_of(struct mirror *mirror, size_t bytes_max)
{
	for (;;) {
		struct external_write *external = NULL;

		pthread_mutex_lock(&mirror->lock);
		if (mirror->is_begun && !list_is_empty(&mirror->external)) {
			external = container_of(mirror->external.next, struct external_write, node);
			if (external->value.size <= bytes_max)
				list_remove(&external->node);
			else
				external = NULL;
		}
		pthread_mutex_unlock(&mirror->lock);
		if (!external ||
		    (is_new(mirror, external) && external_is_tracked(mirror, external->key)))
			return external;
		free(external);
	}
}

static const void *in_scope(void *context, struct bytes key)
{
	const struct store_stamp *hook = &((const struct mirror *)context)->config.stamp;

	return hook->in_scope(hook->context, key);
}

static enum err stamp(void *context, struct apply *apply, const struct stamp_row *row,
		      struct bytes *ret_meta)
{
	const struct mirror *mirror = context;
	const struct store_stamp *hook = &mirror->config.stamp;
	struct stamp_row told = *row;

	told.was_hidden = known_is_gap(mirror, row->key);
	return hook->stamp(hook->context, apply, &told, ret_meta);
}

struct store_stamp external_hook(struct mirror *mirror)
{
	return (struct store_stamp){.in_scope = in_scope,
				    .stamp = stamp,
				    .context = mirror,
				    .is_spent = row_meta_is_spent};
}

/* The batch must fit into one transaction.  A write that closes a gap ends the batch, because the
 * next write to that key has seen the object. */
void external_submit(struct mirror *mirror)
{
	/* An alarm refuses puts but not deletes, which must not pass them. */
	bool one_by_one = mirror->is_batch_refused || store_alarms(mirror->store);
	size_t bytes = 0, ops_max = one_by_one ? 1 : EXTERNAL_OPS_MAX;

	/* No new group begins while etcd may or may not have the previous one. */
	assert(mirror->is_running && !mirror->is_in_doubt);
	for (size_t i = 0; i < ops_max && bytes < EXTERNAL_BYTES_MAX; i++) {
		struct external_write *external =
			next_of(mirror, i ? EXTERNAL_BYTES_MAX - bytes : SIZE_MAX);

		if (!external)
			return;
		bytes += external->value.size;
		fill(external);
		if (store_submit(mirror->store, &external->op)) {
			free(external); /* the store is stopping */
			return;
		}
		list_append(&mirror->importing, &external->node);
		if (known_is_gap(mirror, external->key))
			return;
	}
}
