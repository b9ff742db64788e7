/* SPDX-License-Identifier: Apache-2.0 */
/* revisions.c - the revisions that the writer has published, for readers on any thread. */
#include "shim/store/internal.h"

int64_t store_head(const struct store *store)
{
	return atomic_load_explicit(&store->head, memory_order_acquire);
}

int64_t store_settled(const struct store *store)
{
	int64_t head = store_head(store), settled;

	if (!store->light)
		return head;
	/* A commit is durable before it is published, so `settled` can be ahead of the head. */
	settled = atomic_load_explicit(&store->light->settled, memory_order_acquire);
	return settled < head ? settled : head;
}

int64_t store_compacted(const struct store *store)
{
	return atomic_load_explicit(&store->pins.compacted, memory_order_acquire);
}
