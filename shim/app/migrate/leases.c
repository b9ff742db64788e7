/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/migrate/leases.h"

#include "shim/base/limits.h"
#include "shim/base/problem.h"
#include "sync/etcd/kv.h"

#include <stdlib.h>

static enum err on_lease(void *context, int64_t id, int64_t ttl_seconds)
{
	struct leases *leases = context;

	if (leases->count == leases->capacity) {
		size_t capacity = leases->capacity ? 2 * leases->capacity : 64;
		struct lease *grown = reallocarray(leases->all, capacity, sizeof(*grown));

		if (!grown)
			return fault(ERR_NOMEM, "leases");
		leases->all = grown;
		leases->capacity = capacity;
	}
	leases->all[leases->count++] = (struct lease){.id = id, .ttl_seconds = ttl_seconds};
	return ERR_OK;
}

enum err leases_load(struct leases *leases, struct live *live, struct etcd_client *client,
		     char problem[STORE_PROBLEM_BYTES])
{
	*leases = (struct leases){.client = client};
	return live_leases(live, on_lease, leases, problem);
}

void leases_fini(struct leases *leases)
{
	free(leases->all);
	*leases = (struct leases){.count = 0};
}

static int by_id(const void *a, const void *b)
{
	int64_t x = ((const struct lease *)a)->id, y = ((const struct lease *)b)->id;

	return (x > y) - (x < y);
}

static struct lease *find(struct leases *leases, int64_t id)
{
	const struct lease wanted = {.id = id};

	return leases->count ? bsearch(&wanted, leases->all, leases->count, sizeof(wanted), by_id)
			     : NULL;
}

int64_t leases_ttl(struct leases *leases, int64_t id)
{
	const struct lease *lease = id ? find(leases, id) : NULL;

	/* One that is gone takes its keys with it, as soon as its store comes to that. */
	return lease ? lease->ttl_seconds : id ? LEASE_TTL_SECONDS_MIN : 0;
}

/* There already: by an export that was cut off, or a call whose answer was lost.  Else it is
 * another's, whose time would hold for our keys. */
static enum err check_same(struct leases *leases, const struct lease *lease, char *problem)
{
	int64_t seconds = 0;

	if (etcd_lease_ttl(leases->client, lease->id, &seconds, problem) != STATUS_OK)
		return ERR_MALFORMED;
	if (seconds == lease->ttl_seconds)
		return ERR_OK;
	return problem_say(
		problem, ERR_LEASE_EXISTS,
		"cannot export to %s: it already has a different lease with the ID %llx. Revoke "
		"that lease (`etcdctl lease revoke %llx`), or export into an empty etcd",
		etcd_client_name(leases->client), (long long)lease->id, (long long)lease->id);
}

static enum err grant(struct leases *leases, struct lease *lease, char *problem)
{
	enum status status;
	enum err e = ERR_OK;

	if (lease->is_granted)
		return ERR_OK;
	status = etcd_lease_grant(leases->client, lease->id, lease->ttl_seconds, problem);
	if (status == STATUS_FAILED_PRECONDITION)
		e = check_same(leases, lease, problem);
	else if (status != STATUS_OK)
		e = ERR_MALFORMED;
	if (e)
		return e;
	lease->is_granted = true;
	leases->granted++;
	return ERR_OK;
}

enum err leases_grant(struct leases *leases, int64_t id, char problem[STORE_PROBLEM_BYTES])
{
	struct lease *lease = find(leases, id);

	return lease ? grant(leases, lease, problem) : ERR_OK;
}

enum err leases_grant_rest(struct leases *leases, char problem[STORE_PROBLEM_BYTES])
{
	enum err e = ERR_OK;

	for (size_t i = 0; i < leases->count && !e; i++)
		e = grant(leases, &leases->all[i], problem);
	return e;
}

void leases_forget(struct leases *leases, int64_t id)
{
	struct lease *lease = find(leases, id);

	if (lease && lease->is_granted) {
		lease->is_granted = false;
		leases->granted--;
	}
}
