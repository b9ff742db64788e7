/* SPDX-License-Identifier: Apache-2.0 */
/* outside.c - what apiservers wrote into the etcd, as clients' writes to the store, whose hook
 * names them.  The hub's own values come back as events, too, and are known by their
 * revision. */
#include "sync/mirror/find.h"

#include "shim/store/sync.h"

#include <stdlib.h>

struct outside *outside_new(struct bytes key, const struct bytes *value, int64_t mod_revision)
{
	size_t value_bytes = value ? value->size : 0;
	struct outside *outside = calloc(1, sizeof(*outside) + key.size + value_bytes);
	uint8_t *data;

	if (!outside)
		return NULL;
	data = (uint8_t *)(outside + 1);
	memcpy(data, key.data, key.size);
	if (value_bytes)
		memcpy(data + key.size, value->data, value_bytes);
	outside->key = bytes_of(data, key.size);
	outside->value = bytes_of(data + key.size, value_bytes);
	outside->is_delete = !value;
	outside->mod_revision = mod_revision;
	list_init(&outside->node);
	return outside;
}

void outside_put_first(struct mirror *mirror, struct outside *outside)
{
	pthread_mutex_lock(&mirror->lock);
	list_append(mirror->outside.next, &outside->node);
	pthread_mutex_unlock(&mirror->lock);
}

void outside_drop(struct list *list)
{
	list_for_each_safe (node, next, list)
		free(container_of(node, struct outside, node));
	list_init(list);
}

const struct outside *outside_of(const struct mirror *mirror, struct bytes key)
{
	for (const struct list *node = mirror->under_way.prev; node != &mirror->under_way;
	     node = node->prev) {
		const struct outside *outside = container_of(node, struct outside, node);

		if (bytes_equal(outside->key, key))
			return outside;
	}
	return NULL;
}

static void on_done(struct op *op)
{
	(void)op; /* the group's end tells */
}

static void fill(struct outside *outside)
{
	struct op *op = &outside->op;

	*op = (struct op){.kind = outside->is_delete ? OP_DELETE : OP_PUT, .on_done = on_done};
	if (outside->is_delete)
		op->in.delete_range = (struct delete_op){.key = outside->key};
	else
		op->in.put = (struct put_op){.key = outside->key, .value = outside->value};
}

static bool is_news(const struct mirror *mirror, const struct outside *outside)
{
	const struct known *known = known_find(mirror, outside->key);
	const struct outside *before = outside_of(mirror, outside->key);

	/* Who takes a site reads what the watch tells, too. */
	return (!known || outside->mod_revision > known->as_of) &&
	       (!before || outside->mod_revision > before->mod_revision);
}

/* The engine has yet to let go of it, and would try that with an old version for ever. */
static bool has_travelled(const struct mirror *mirror, struct bytes key)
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

/* Of a key that never travels nothing is kept but where it stands. */
bool outside_travels(const struct mirror *mirror, struct bytes key)
{
	return mirror->config.stamp.in_scope(mirror->config.stamp.context, key) ||
	       has_travelled(mirror, key);
}

/* The next one that the store has to hear of, unless it is longer; what is no news goes. */
static struct outside *next_of(struct mirror *mirror, size_t bytes_max)
{
	for (;;) {
		struct outside *outside = NULL;

		pthread_mutex_lock(&mirror->lock);
		if (mirror->is_begun && !list_is_empty(&mirror->outside)) {
			outside = container_of(mirror->outside.next, struct outside, node);
			if (outside->value.size <= bytes_max)
				list_remove(&outside->node);
			else
				outside = NULL;
		}
		pthread_mutex_unlock(&mirror->lock);
		if (!outside || (is_news(mirror, outside) && outside_travels(mirror, outside->key)))
			return outside;
		free(outside);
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

struct store_stamp outside_hook(struct mirror *mirror)
{
	return (struct store_stamp){.in_scope = in_scope, .stamp = stamp, .context = mirror};
}

/* All of them have to fit into one transaction.  One that closes a gap is its last, for the next
 * write of that key has seen it. */
void outside_submit(struct mirror *mirror)
{
	size_t bytes = 0, ops_max = mirror->is_batch_refused ? 1 : OUTSIDE_OPS_MAX;

	for (size_t i = 0; i < ops_max && bytes < OUTSIDE_BYTES_MAX; i++) {
		struct outside *outside = next_of(mirror, i ? OUTSIDE_BYTES_MAX - bytes : SIZE_MAX);

		if (!outside)
			return;
		bytes += outside->value.size;
		fill(outside);
		if (store_submit(mirror->store, &outside->op)) {
			free(outside); /* it is stopping */
			return;
		}
		list_append(&mirror->under_way, &outside->node);
		if (known_is_gap(mirror, outside->key))
			return;
	}
}
