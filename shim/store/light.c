/* SPDX-License-Identifier: Apache-2.0 */
/* light.c - the rows that are not on the disk, as others read them; light_keep.c has the writer's
 * side. */
#include "shim/store/light.h"

#include <assert.h>
#include <stdlib.h>

enum err light_new(int64_t head, struct light **ret_light)
{
	struct light *light = calloc(1, sizeof(*light));

	if (!light)
		return fault(ERR_NOMEM, "the buffer for deferred writes");
	pthread_rwlock_init(&light->lock, NULL);
	atomic_init(&light->settled, head);
	*ret_light = light;
	return ERR_OK;
}

void light_free(struct light *light)
{
	if (!light)
		return;
	light_settle(light, atomic_load(&light->settled));
	pthread_rwlock_destroy(&light->lock);
	free(light);
}

/* Under the lock. */
static const struct row *find_row(const struct light *light, int64_t rev)
{
	size_t first = 0, end = light->count;

	while (first < end) {
		size_t middle = first + (end - first) / 2;

		if (light->rows[middle].rev < rev)
			first = middle + 1;
		else
			end = middle;
	}
	return first < light->count && light->rows[first].rev == rev ? &light->rows[first] : NULL;
}

bool light_value(struct light *light, int64_t row, size_t value_bytes, uint8_t *room)
{
	const struct row *found;

	pthread_rwlock_rdlock(&light->lock);
	found = find_row(light, row);
	if (found) {
		assert(found->value.size == value_bytes);
		if (value_bytes)
			memcpy(room, found->value.data, value_bytes);
	}
	pthread_rwlock_unlock(&light->lock);
	return found;
}

size_t light_events(struct light *light, int64_t from, int64_t to, struct event_batch **batches,
		    size_t max)
{
	size_t count = 0;

	pthread_rwlock_rdlock(&light->lock);
	for (size_t i = 0; i < light->event_count && count < max; i++) {
		int64_t revision = event_batch_revision(light->events[i]);

		if (revision >= from && revision <= to)
			batches[count++] = event_batch_ref(light->events[i]);
	}
	pthread_rwlock_unlock(&light->lock);
	return count;
}
