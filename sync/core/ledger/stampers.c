/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/stampers.h"

#include "shim/base/grow.h"
#include "sync/core/ledger/row_meta.h"
#include "sync/core/ledger/stamper.h"

#include <assert.h>
#include <stdlib.h>

struct stampers {
	struct stamper **list; /* in the order of their keys; no two hold the same */
	size_t count;
	size_t capacity;
	struct stamper *rest; /* without a prefix: has what none of the others has; or NULL */
};

/* --- finding ---------------------------------------------------------------------------------- */

/* Where the key is: before the space's keys, among them, or behind. */
static int place(const struct space *space, struct bytes key)
{
	struct bytes prefix = space->keys;
	size_t shared = key.size < prefix.size ? key.size : prefix.size;
	int order = shared ? memcmp(key.data, prefix.data, shared) : 0;

	if (order || !prefix.size)
		return order;
	return key.size > prefix.size ? key.data[prefix.size] - '/' : -1;
}

/* The stamper that has the key, or else the first one behind it. */
static size_t find(const struct stampers *stampers, struct bytes key, bool *ret_found)
{
	size_t low = 0, high = stampers->count;

	*ret_found = false;
	while (low < high) {
		size_t middle = low + (high - low) / 2;
		int order = place(&stampers->list[middle]->space, key);

		if (!order) {
			*ret_found = true;
			return middle;
		}
		if (order < 0)
			high = middle;
		else
			low = middle + 1;
	}
	return low;
}

static struct stamper *stamper_of(const struct stampers *stampers, struct bytes key)
{
	bool found;
	size_t at = find(stampers, key, &found);

	return found ? stampers->list[at] : stampers->rest;
}

/* --- the hook --------------------------------------------------------------------------------- */

static const void *in_scope(void *context, struct bytes key)
{
	struct stamper *stamper = stamper_of(context, key);

	return stamper ? stamper_rule(stamper, key) : NULL;
}

static enum err stamp(void *context, struct apply *apply, const struct stamp_row *row,
		      struct bytes *ret_meta)
{
	return stamper_write(stamper_of(context, row->key), apply, row, ret_meta);
}

struct store_stamp stampers_hook(struct stampers *stampers)
{
	return (struct store_stamp){.in_scope = in_scope,
				    .stamp = stamp,
				    .context = stampers,
				    .is_spent = row_meta_is_spent};
}

struct stamper *stampers_find(const struct store_stamp *hook, struct bytes key)
{
	struct stamper *stamper = hook->stamp == stamp ? stamper_of(hook->context, key) : NULL;

	return stamper && space_holds(&stamper->space, key) ? stamper : NULL;
}

/* --- coming and going ------------------------------------------------------------------------- */

/* As find(), of the space's first key. */
static size_t find_space(const struct stampers *stampers, const struct space *space,
			 bool *ret_found)
{
	uint8_t first[SPACE_BYTES_MAX + 1];

	if (space->keys.size)
		memcpy(first, space->keys.data, space->keys.size);
	first[space->keys.size] = '/';
	return find(stampers, bytes_of(first, space->keys.size + 1), ret_found);
}

/* Where the space's keys belong; false when others have some of them: it lies in another space, or
 * the next one in it. */
static bool find_room(const struct stampers *stampers, const struct space *space, size_t *ret_at)
{
	bool found;

	*ret_at = find_space(stampers, space, &found);
	return !found && (*ret_at == stampers->count ||
			  !space_holds(space, stampers->list[*ret_at]->space.keys));
}

/* Where the stamper stands that has left the space to this one; or NULL. */
static struct stamper **find_former(struct stampers *stampers, const struct space *space)
{
	bool found;
	size_t at = find_space(stampers, space, &found);
	struct stamper **place = found && space->keys.size ? &stampers->list[at] : &stampers->rest;

	return *place && (*place)->is_left && bytes_equal((*place)->space.keys, space->keys) ? place
											     : NULL;
}

enum err stampers_add(struct stampers *stampers, struct stamper *stamper)
{
	struct stamper **place = find_former(stampers, &stamper->space);
	size_t at;

	if (place) {
		struct stamper *former = *place;

		*place = stamper;
		stamper_succeed(former, stamper);
		return ERR_OK;
	}
	if (!stamper->space.keys.size) {
		if (stampers->rest)
			return ERR_BUSY;
		stampers->rest = stamper;
		return ERR_OK;
	}
	if (!find_room(stampers, &stamper->space, &at) || stampers->count == SPACES_MAX)
		return ERR_BUSY;
	if (stampers->count == stampers->capacity &&
	    !grow_on_heap(&stampers->list, &stampers->capacity, 16, sizeof(*stampers->list)))
		return fault(ERR_NOMEM, "%zu spaces", stampers->count + 1);
	memmove(stampers->list + at + 1, stampers->list + at,
		(stampers->count - at) * sizeof(*stampers->list));
	stampers->list[at] = stamper;
	stampers->count++;
	return ERR_OK;
}

enum err stampers_attach(struct stampers *stampers, struct stamper *stamper, int64_t revision)
{
	enum err e;

	if (!stampers || stamper->is_attached)
		return ERR_OK;
	e = stampers_add(stampers, stamper);
	if (e)
		return e;
	stamper->is_attached = true;
	stamper_note_all(stamper, revision - 1);
	return ERR_OK;
}

void stampers_remove(struct stampers *stampers, const struct stamper *stamper)
{
	size_t at = 0;

	if (stampers->rest == stamper) {
		stampers->rest = NULL;
		return;
	}
	while (at < stampers->count && stampers->list[at] != stamper)
		at++;
	assert(at < stampers->count);
	stampers->count--;
	memmove(stampers->list + at, stampers->list + at + 1,
		(stampers->count - at) * sizeof(*stampers->list));
}

/* --- life ------------------------------------------------------------------------------------- */

enum err stampers_new(struct stampers **ret_stampers)
{
	struct stampers *stampers = calloc(1, sizeof(*stampers));

	if (!stampers)
		return fault(ERR_NOMEM, "the list of stampers");
	*ret_stampers = stampers;
	return ERR_OK;
}

void stampers_free(struct stampers *stampers)
{
	if (!stampers)
		return;
	for (size_t i = 0; i < stampers->count; i++)
		stampers->list[i]->is_attached = false;
	if (stampers->rest)
		stampers->rest->is_attached = false;
	free(stampers->list);
	free(stampers);
}
