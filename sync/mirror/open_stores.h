/* SPDX-License-Identifier: Apache-2.0 */
/* open_stores.h - decides which of a hub's mirrors keep their stores open between two runs.
 *
 * An open store needs five file descriptors and several hundred kilobytes.  A hub with at most
 * OPEN_STORES_MAX mirrors keeps all of them open.  In a larger hub, a store stays open until it has
 * been idle for OPEN_STORES_IDLE_MS, and a store that finds all places taken is suspended after
 * each run.  Evicting the least recently used store would be worse: the workers run the mirrors in
 * turn, so with many busy mirrors that store is the next one to run.
 *
 * Threads: any.  A struct open_store belongs to the worker that runs its mirror. */
#ifndef SYNC_MIRROR_OPEN_STORES_H
#define SYNC_MIRROR_OPEN_STORES_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define OPEN_STORES_MAX 128
#define OPEN_STORES_IDLE_MS 2000

/* Both structs are ready for use when they are zeroed. */
struct open_stores {
	_Atomic size_t count;
	_Atomic size_t open_count;
};

struct open_store {
	bool is_open;
	int64_t idle_ns; /* when to run the mirror again, so that it is suspended; 0: never */
};

void open_stores_add(struct open_stores *stores);
void open_stores_remove(struct open_stores *stores, struct open_store *store);

/* Whether to suspend a store that is open at the end of a run. */
bool open_stores_is_due(const struct open_stores *stores, const struct open_store *store,
			int64_t now_ns);
/* Call at the end of each run, after any attempt to suspend the store. */
void open_stores_update(struct open_stores *stores, struct open_store *store, bool is_open,
			int64_t now_ns);

#endif
