/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/touched_keys.h"

#include "shim/base/crc32c.h"
#include "shim/base/grow.h"
#include "shim/base/list.h"
#include "sync/core/limits.h"

#include <stdlib.h>

void touched_keys_init(struct touched_keys *keys)
{
	*keys = (struct touched_keys){0};
	arena_init(&keys->arena, 2 * KEY_ARENA_BYTES);
}

void touched_keys_fini(struct touched_keys *keys)
{
	table_fini(&keys->table);
	arena_fini(&keys->arena);
}

static struct touched_key *find_or_add(struct touched_keys *keys, struct bytes key)
{
	uint32_t hash = crc32c(0, key);
	struct touched_key *touched;

	if (!keys->table.buckets && !table_init(&keys->table))
		return NULL;
	for (struct table_node *node = table_bucket(&keys->table, hash); node; node = node->next) {
		touched = container_of(node, struct touched_key, node);
		if (node->hash == hash && bytes_equal(touched->key, key))
			return touched;
	}
	if (keys->count == keys->capacity &&
	    !grow_in_arena(&keys->arena, &keys->keys, &keys->capacity, 16, sizeof(*keys->keys)))
		return NULL;
	touched = arena_new(&keys->arena, struct touched_key);
	if (!touched || !arena_copy(&keys->arena, key, &touched->key))
		return NULL;
	table_add(&keys->table, &touched->node, hash);
	keys->keys[keys->count++] = touched;
	return touched;
}

static bool add_touch(struct touched_keys *keys, struct touched_key *touched, const struct dot *dot)
{
	for (size_t i = 0; i < touched->count; i++)
		if (dot_equal(&touched->touches[i], dot))
			return true;
	if (touched->count == touched->capacity &&
	    !grow_in_arena(&keys->arena, &touched->touches, &touched->capacity, 4, sizeof(*dot)))
		return false;
	touched->touches[touched->count++] = *dot;
	return true;
}

enum err touched_keys_add(struct touched_keys *keys, const struct log_row *row,
			  const struct row_meta *meta, const struct dot *own)
{
	struct touched_key *touched = find_or_add(keys, row->key);
	bool fits = touched != NULL;

	if (fits) {
		touched->revision = row->revision;
		touched->tag = meta->tag;
		touched->bytes = row->value.size + row->meta.size;
		touched->wildcard |= meta->wildcard;
		if (!row->merged && !touched->first_write) {
			touched->first_write = row->revision;
			touched->first_tag = meta->tag;
		}
		if (!row->merged)
			fits = add_touch(keys, touched, own);
	}
	for (size_t i = 0; fits && row->merged && i < meta->touch_count; i++)
		fits = add_touch(keys, touched, &meta->touches[i]);
	return fits ? ERR_OK : fault(ERR_NOMEM, "%zu keys of a window", keys->count);
}

static int by_revision(const void *a, const void *b)
{
	int64_t x = (*(struct touched_key *const *)a)->revision,
		y = (*(struct touched_key *const *)b)->revision;

	return x < y ? -1 : x > y;
}

void touched_keys_sort(struct touched_keys *keys)
{
	if (keys->count)
		qsort(keys->keys, keys->count, sizeof(*keys->keys), by_revision);
}
