/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/lease/lease_internal.h"

#include "shim/base/clock.h"
#include "shim/base/crc32c.h"

#include <assert.h>
#include <stdlib.h>

/* etcd's election timeout: what it adds to every lease when it begins to lead. */
#define LEAD_EXTRA_NS NS_PER_SECOND

uint64_t lease_hash(int64_t id)
{
	uint64_t hash = (uint64_t)id;

	/* The finisher of splitmix64: ids that clients choose are often consecutive. */
	hash = (hash ^ hash >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
	hash = (hash ^ hash >> 27) * UINT64_C(0x94d049bb133111eb);
	return hash ^ hash >> 31;
}

static uint64_t key_hash(struct bytes key)
{
	return crc32c((uint32_t)key.size, key);
}

static const struct lease *lease_at(const struct heap_node *place)
{
	const char *start = (const char *)place - offsetof(struct lease, place);

	return (const struct lease *)(const void *)start;
}

/* Ids break ties, so that lists and expiry come in a known order. */
static bool lease_before(const struct heap_node *a, const struct heap_node *b)
{
	const struct lease *left = lease_at(a);
	const struct lease *right = lease_at(b);

	if (left->expiry_ns != right->expiry_ns)
		return left->expiry_ns < right->expiry_ns;
	return left->id < right->id;
}

struct lease *lease_in(const struct table *leases, int64_t id)
{
	struct table_node *node = table_bucket(leases, lease_hash(id));

	for (; node; node = node->next) {
		struct lease *lease = container_of(node, struct lease, node);

		if (lease->id == id)
			return lease;
	}
	return NULL;
}

static struct lease *lease_find(const struct lessor *lessor, int64_t id)
{
	return lease_in(&lessor->leases, id);
}

static struct attachment *attachment_find(const struct lessor *lessor, struct bytes key)
{
	uint64_t hash = key_hash(key);
	struct table_node *node = table_bucket(&lessor->keys, hash);

	for (; node; node = node->next) {
		struct attachment *attachment = container_of(node, struct attachment, node);

		if (node->hash == hash && bytes_equal(attachment_bytes(attachment), key))
			return attachment;
	}
	return NULL;
}

enum err lessor_new(struct lessor **ret_lessor)
{
	struct lessor *lessor = calloc(1, sizeof(*lessor));

	if (!lessor || !table_init(&lessor->leases) || !table_init(&lessor->keys) ||
	    !table_init(&lessor->coming)) {
		lessor_free(lessor);
		return fault(ERR_NOMEM, "no memory for the table of leases");
	}
	heap_init(&lessor->by_expiry, lease_before);
	*ret_lessor = lessor;
	return ERR_OK;
}

void lessor_free(struct lessor *lessor)
{
	const struct heap_node *place;

	if (!lessor)
		return;
	while ((place = heap_first(&lessor->by_expiry)))
		lessor_end(lessor, lease_find(lessor, lease_at(place)->id));
	heap_fini(&lessor->by_expiry);
	table_fini(&lessor->leases);
	table_fini(&lessor->keys);
	table_fini(&lessor->coming);
	free(lessor);
}

/* --- grants ----------------------------------------------------------------------------------- */

/* The longest TTL and a long uptime together pass what 64 bits of nanoseconds hold. */
static int64_t expiry_after(int64_t now_ns, int64_t ttl_seconds)
{
	int64_t ttl_ns;
	int64_t expiry_ns;

	if (__builtin_mul_overflow(ttl_seconds, NS_PER_SECOND, &ttl_ns) ||
	    __builtin_add_overflow(now_ns, ttl_ns, &expiry_ns))
		return INT64_MAX;
	return expiry_ns;
}

struct lease *lease_new(int64_t id, int64_t ttl_seconds)
{
	struct lease *lease = calloc(1, sizeof(*lease));

	assert(ttl_seconds > 0);
	if (!lease)
		return NULL;
	list_init(&lease->keys);
	list_init(&lease->coming_keys);
	lease->id = id;
	lease->ttl_seconds = ttl_seconds;
	return lease;
}

bool lessor_reserve(struct lessor *lessor, size_t more)
{
	return heap_reserve(&lessor->by_expiry, more);
}

void lessor_add(struct lessor *lessor, struct lease *lease, int64_t now_ns)
{
	bool added;

	lease->expiry_ns = expiry_after(now_ns, lease->ttl_seconds);
	added = heap_push(&lessor->by_expiry, &lease->place);
	assert(added);
	table_add(&lessor->leases, &lease->node, lease_hash(lease->id));
}

enum err lessor_grant(struct lessor *lessor, int64_t id, int64_t ttl_seconds, int64_t now_ns)
{
	struct lease *lease;

	if (lease_find(lessor, id))
		return ERR_LEASE_EXISTS;
	lease = lessor_reserve(lessor, 1) ? lease_new(id, ttl_seconds) : NULL;
	if (!lease)
		return fault(ERR_NOMEM, "no memory for one more lease");
	lessor_add(lessor, lease, now_ns);
	return ERR_OK;
}

static void let_go(struct lessor *lessor, struct attachment *attachment)
{
	list_remove(&attachment->on_lease);
	attachment->lease->key_count--;
	table_remove(&lessor->keys, &attachment->node);
	free(attachment);
}

void lessor_end(struct lessor *lessor, struct lease *lease)
{
	assert(list_is_empty(&lease->coming_keys));
	list_for_each_safe (node, after, &lease->keys)
		let_go(lessor, container_of(node, struct attachment, on_lease));
	table_remove(&lessor->leases, &lease->node);
	heap_remove(&lessor->by_expiry, &lease->place);
	free(lease);
}

/* --- attachments ------------------------------------------------------------------------------ */

struct attachment *attachment_new(struct bytes key)
{
	struct attachment *attachment;

	if (key.size > SIZE_MAX - sizeof(*attachment))
		return NULL;
	attachment = malloc(sizeof(*attachment) + key.size);
	if (!attachment)
		return NULL;
	list_init(&attachment->on_lease);
	attachment->key_bytes = key.size;
	if (key.size)
		memcpy(attachment->key, key.data, key.size);
	return attachment;
}

void lessor_hang(struct lessor *lessor, struct attachment *attachment, struct lease *lease)
{
	struct bytes key = attachment_bytes(attachment);

	lessor_detach(lessor, key);
	table_add(&lessor->keys, &attachment->node, key_hash(key));
	attachment->lease = lease;
	list_append(&lease->keys, &attachment->on_lease);
	lease->key_count++;
}

enum err lessor_attach(struct lessor *lessor, struct bytes key, int64_t id)
{
	struct lease *lease = lease_find(lessor, id);
	struct attachment *attachment;

	if (!lease)
		return ERR_LEASE_NOT_FOUND;
	attachment = attachment_new(key);
	if (!attachment)
		return fault(ERR_NOMEM, "no memory for one more key on a lease");
	lessor_hang(lessor, attachment, lease);
	return ERR_OK;
}

void lessor_detach(struct lessor *lessor, struct bytes key)
{
	struct attachment *attachment = attachment_find(lessor, key);

	if (attachment)
		let_go(lessor, attachment);
}

enum err lessor_keys(const struct lessor *lessor, int64_t id, lessor_key_fn *fn, void *context)
{
	struct lease *lease = lease_find(lessor, id);

	if (!lease)
		return ERR_LEASE_NOT_FOUND;
	list_for_each (node, &lease->keys) {
		if (!fn(context, attachment_bytes(container_of(node, struct attachment, on_lease))))
			break;
	}
	return ERR_OK;
}

size_t lessor_key_count(const struct lessor *lessor, int64_t id)
{
	const struct lease *lease = lease_find(lessor, id);

	return lease ? lease->key_count : 0;
}

/* --- time ------------------------------------------------------------------------------------- */

void lessor_lead(struct lessor *lessor, int64_t now_ns)
{
	lessor->leads = true;
	for (size_t i = 0; i < lessor->leases.bucket_count; i++)
		for (struct table_node *node = lessor->leases.buckets[i]; node; node = node->next) {
			struct lease *lease = container_of(node, struct lease, node);

			lease->is_postponed = false;
			lease->expiry_ns = expiry_after(now_ns + LEAD_EXTRA_NS, lease->ttl_seconds);
			heap_moved(&lessor->by_expiry, &lease->place);
		}
}

void lessor_rest(struct lessor *lessor)
{
	lessor->leads = false;
}

bool lessor_leads(const struct lessor *lessor)
{
	return lessor->leads;
}

void lessor_pause(struct lessor *lessor, bool is_paused, int64_t now_ns)
{
	lessor->is_paused = is_paused;
	if (!is_paused && lessor->leads)
		lessor_lead(lessor, now_ns);
}

static bool can_expire(const struct lessor *lessor)
{
	return lessor->leads && !lessor->is_paused;
}

static bool is_due(const struct lessor *lessor, const struct lease *lease, int64_t now_ns)
{
	return can_expire(lessor) && (lease->is_postponed || lease->expiry_ns <= now_ns);
}

bool lessor_is_due(const struct lessor *lessor, int64_t id, int64_t now_ns)
{
	const struct lease *lease = lease_find(lessor, id);

	return lease && is_due(lessor, lease, now_ns);
}

void lessor_postpone(struct lessor *lessor, int64_t id, int64_t now_ns, int64_t pause_ns)
{
	struct lease *lease = lease_find(lessor, id);

	if (!lease || !is_due(lessor, lease, now_ns))
		return;
	lease->is_postponed = true;
	lease->expiry_ns = now_ns + pause_ns;
	heap_moved(&lessor->by_expiry, &lease->place);
}

enum err lessor_renew(struct lessor *lessor, int64_t id, int64_t now_ns, int64_t *ret_ttl_seconds)
{
	struct lease *lease = lease_find(lessor, id);

	if (!lease)
		return ERR_LEASE_NOT_FOUND;
	/* Its keys are still there, and will go: neither "renewed" nor "gone" is true. */
	if (is_due(lessor, lease, now_ns))
		return ERR_AGAIN;
	lease->is_postponed = false;
	lease->expiry_ns = expiry_after(now_ns, lease->ttl_seconds);
	heap_moved(&lessor->by_expiry, &lease->place);
	*ret_ttl_seconds = lease->ttl_seconds;
	return ERR_OK;
}

enum err lessor_times(const struct lessor *lessor, int64_t id, int64_t now_ns,
		      int64_t *ret_granted_seconds, int64_t *ret_remaining_seconds)
{
	const struct lease *lease = lease_find(lessor, id);
	int64_t remaining_ns;

	if (!lease)
		return ERR_LEASE_NOT_FOUND;
	remaining_ns =
		!lease->is_postponed && lease->expiry_ns > now_ns ? lease->expiry_ns - now_ns : 0;
	*ret_granted_seconds = lease->ttl_seconds;
	*ret_remaining_seconds = lessor->leads ? remaining_ns / NS_PER_SECOND : lease->ttl_seconds;
	return ERR_OK;
}

size_t lessor_count(const struct lessor *lessor)
{
	return lessor->leases.count;
}

struct id_list {
	int64_t *ids;
	size_t count;
	size_t max;
	int64_t upto_ns; /* leases that expire later end the list */
};

static bool id_list_add(void *context, struct heap_node *node)
{
	struct id_list *list = context;
	const struct lease *lease = lease_at(node);

	if (list->count == list->max || lease->expiry_ns > list->upto_ns)
		return false;
	list->ids[list->count++] = lease->id;
	return list->count < list->max;
}

static size_t list_upto(const struct lessor *lessor, int64_t upto_ns, int64_t *ids, size_t max)
{
	struct id_list list = {.ids = ids, .max = max, .upto_ns = upto_ns};

	heap_visit(&lessor->by_expiry, id_list_add, &list);
	return list.count;
}

size_t lessor_list(const struct lessor *lessor, int64_t *ids, size_t max)
{
	return list_upto(lessor, INT64_MAX, ids, max);
}

int64_t lessor_next_due_ns(const struct lessor *lessor)
{
	const struct heap_node *place = heap_first(&lessor->by_expiry);

	return place && can_expire(lessor) ? lease_at(place)->expiry_ns : INT64_MAX;
}

size_t lessor_due(const struct lessor *lessor, int64_t now_ns, int64_t *ids, size_t max)
{
	return can_expire(lessor) ? list_upto(lessor, now_ns, ids, max) : 0;
}
