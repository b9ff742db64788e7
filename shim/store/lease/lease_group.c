/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/lease/lease_group.h"

#include "shim/store/lease/lease_internal.h"

#include <assert.h>
#include <stdlib.h>

#define STEPS_KEPT_MAX 8192 /* a list that an unusual group blew up beyond this is let go */

struct lease_step {
	enum { GRANT, END, HANG, DETACH } kind;
	struct lease *lease;	       /* GRANT, END */
	struct attachment *attachment; /* HANG */
	struct bytes key;	       /* DETACH */
};

void lease_group_init(struct lease_group *group, struct lessor *lessor, pthread_mutex_t *lock)
{
	*group = (struct lease_group){.lessor = lessor, .lock = lock};
}

void lease_group_fini(struct lease_group *group)
{
	lease_group_undo(group, 0);
	free(group->steps);
	*group = (struct lease_group){0};
}

/* --- what the writer sees --------------------------------------------------------------------- */

static struct lease *find(const struct lease_group *group, int64_t id)
{
	const struct lessor *lessor = group->lessor;
	struct lease *lease = lessor->coming.count ? lease_in(&lessor->coming, id) : NULL;

	/* One that is in both has ended before it was granted anew. */
	if (!lease)
		lease = lease_in(&lessor->leases, id);
	return lease && !lease->is_ending ? lease : NULL;
}

bool lease_group_has(const struct lease_group *group, int64_t id)
{
	return find(group, id) != NULL;
}

static bool visit(const struct list *keys, lessor_key_fn *fn, void *context)
{
	list_for_each (node, keys)
		if (!fn(context, attachment_bytes(container_of(node, struct attachment, on_lease))))
			return false;
	return true;
}

void lease_group_keys(const struct lease_group *group, int64_t id, lessor_key_fn *fn, void *context)
{
	const struct lease *lease = find(group, id);

	if (lease && visit(&lease->keys, fn, context))
		visit(&lease->coming_keys, fn, context);
}

/* --- steps ------------------------------------------------------------------------------------ */

static struct lease_step *next_step(struct lease_group *group)
{
	size_t capacity = group->capacity ? 2 * group->capacity : 64;
	struct lease_step *steps;

	if (group->count < group->capacity)
		return &group->steps[group->count];
	steps = reallocarray(group->steps, capacity, sizeof(*steps));
	if (!steps)
		return NULL;
	group->steps = steps;
	group->capacity = capacity;
	return &steps[group->count];
}

enum err lease_group_grant(struct lease_group *group, int64_t id, int64_t ttl_seconds)
{
	struct lease_step *step = next_step(group);
	struct lease *lease = NULL;
	bool has_place;

	if (find(group, id))
		return ERR_LEASE_EXISTS;
	pthread_mutex_lock(group->lock);
	has_place = lessor_reserve(group->lessor, group->lessor->coming.count + 1);
	pthread_mutex_unlock(group->lock);
	if (step && has_place)
		lease = lease_new(id, ttl_seconds);
	if (!lease)
		return fault(ERR_NOMEM, "no memory for one more lease");
	table_add(&group->lessor->coming, &lease->node, lease_hash(id));
	*step = (struct lease_step){.kind = GRANT, .lease = lease};
	group->count++;
	return ERR_OK;
}

enum err lease_group_end(struct lease_group *group, int64_t id)
{
	struct lease_step *step = next_step(group);
	struct lease *lease = find(group, id);

	if (!lease)
		return ERR_LEASE_NOT_FOUND;
	if (!step)
		return fault(ERR_NOMEM, "a lease that ends");
	lease->is_ending = true;
	*step = (struct lease_step){.kind = END, .lease = lease};
	group->count++;
	return ERR_OK;
}

enum err lease_group_hang(struct lease_group *group, struct bytes key, int64_t id)
{
	struct lease_step *step = next_step(group);
	struct lease *lease = id ? find(group, id) : NULL;
	struct attachment *attachment = step && lease ? attachment_new(key) : NULL;

	if (!step || (lease && !attachment))
		return fault(ERR_NOMEM, "no memory for one more key on a lease");
	if (attachment)
		list_append(&lease->coming_keys, &attachment->on_lease);
	*step = (struct lease_step){
		.kind = attachment ? HANG : DETACH,
		.lease = lease,
		.attachment = attachment,
		.key = key,
	};
	group->count++;
	return ERR_OK;
}

enum err lease_group_list(const struct lease_group *group, struct arena *arena,
			  const struct group_lease **ret_leases, size_t *ret_count)
{
	struct group_lease *leases = NULL;
	size_t count = 0;

	for (size_t i = 0; i < group->count; i++)
		count += group->steps[i].kind == GRANT || group->steps[i].kind == END;
	if (count) {
		leases = arena_calloc(arena, count, sizeof(*leases));
		if (!leases)
			return fault(ERR_NOMEM, "a list of %zu leases", count);
	}
	*ret_leases = leases;
	*ret_count = count;
	for (size_t i = 0; i < group->count; i++) {
		const struct lease_step *step = &group->steps[i];

		if (step->kind == GRANT)
			*leases++ = (struct group_lease){step->lease->id, step->lease->ttl_seconds};
		else if (step->kind == END)
			*leases++ = (struct group_lease){.id = step->lease->id};
	}
	return ERR_OK;
}

/* --- what becomes of them --------------------------------------------------------------------- */

static void undo(struct lease_group *group, const struct lease_step *step)
{
	switch (step->kind) {
	case GRANT:
		table_remove(&group->lessor->coming, &step->lease->node);
		free(step->lease);
		break;
	case END:
		step->lease->is_ending = false;
		break;
	case HANG:
		list_remove(&step->attachment->on_lease);
		free(step->attachment);
		break;
	case DETACH:
		break;
	}
}

void lease_group_undo(struct lease_group *group, size_t count)
{
	assert(count <= group->count);
	while (group->count > count)
		undo(group, &group->steps[--group->count]);
}

static void publish(struct lease_group *group, const struct lease_step *step, int64_t now_ns)
{
	switch (step->kind) {
	case GRANT:
		table_remove(&group->lessor->coming, &step->lease->node);
		lessor_add(group->lessor, step->lease, now_ns);
		break;
	case END:
		lessor_end(group->lessor, step->lease);
		break;
	case HANG:
		list_remove(&step->attachment->on_lease);
		lessor_hang(group->lessor, step->attachment, step->lease);
		break;
	case DETACH:
		lessor_detach(group->lessor, step->key);
		break;
	}
}

void lease_group_publish(struct lease_group *group, int64_t now_ns)
{
	for (size_t i = 0; i < group->count; i++)
		publish(group, &group->steps[i], now_ns);
	group->count = 0;
	if (group->capacity > STEPS_KEPT_MAX) {
		free(group->steps);
		group->steps = NULL;
		group->capacity = 0;
	}
}
