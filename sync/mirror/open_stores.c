/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/mirror/open_stores.h"

#include "shim/base/clock.h"

#include <assert.h>

void open_stores_add(struct open_stores *stores)
{
	stores->count++;
}

void open_stores_remove(struct open_stores *stores, struct open_store *store)
{
	assert(stores->count > 0);
	open_stores_update(stores, store, false, 0);
	stores->count--;
}

bool open_stores_is_due(const struct open_stores *stores, const struct open_store *store,
			int64_t now_ns)
{
	return stores->open_count - store->is_open >= OPEN_STORES_MAX ||
	       (store->idle_ns && now_ns >= store->idle_ns);
}

void open_stores_update(struct open_stores *stores, struct open_store *store, bool is_open,
			int64_t now_ns)
{
	bool is_limited = is_open && stores->count > OPEN_STORES_MAX;

	assert(!store->is_open || stores->open_count > 0);
	if (is_open && !store->is_open)
		stores->open_count++;
	else if (!is_open && store->is_open)
		stores->open_count--;
	store->is_open = is_open;
	store->idle_ns = is_limited ? now_ns + OPEN_STORES_IDLE_MS * NS_PER_MS : 0;
}
