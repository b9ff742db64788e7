/* SPDX-License-Identifier: Apache-2.0 */
/* lease_group.h - what a group of writes does to leases: the writer sees it at once, everybody else
 * when it is durable and readers see its revisions.  So a lease is said to have ended when its keys
 * are gone and not before, its time begins when it can be used, and what is taken back was never
 * there.
 *
 * Ownership: lease_group_init() .. lease_group_fini(); a lessor has one group at a time.
 * Threads: the writer's.  Nobody else changes which leases there are, so it reads without the lock
 * of the lessor.
 * Errors: LEASE_EXISTS, LEASE_NOT_FOUND, NOMEM; with an error nothing has changed.  Publishing
 * cannot fail: all memory is there before. */
#ifndef SHIM_STORE_LEASE_LEASE_GROUP_H
#define SHIM_STORE_LEASE_LEASE_GROUP_H

#include "shim/base/arena.h"
#include "shim/store/group.h"
#include "shim/store/lease/lease.h"

#include <pthread.h>

struct lease_step;

struct lease_group {
	struct lessor *lessor;
	pthread_mutex_t *lock;
	struct lease_step *steps;
	size_t count; /* of steps: a mark for lease_group_undo() */
	size_t capacity;
};

void lease_group_init(struct lease_group *group, struct lessor *lessor, pthread_mutex_t *lock);
void lease_group_fini(struct lease_group *group);

bool lease_group_has(const struct lease_group *group, int64_t id);
enum err lease_group_grant(struct lease_group *group, int64_t id, int64_t ttl_seconds);
/* Its keys are to be deleted before. */
enum err lease_group_end(struct lease_group *group, int64_t id);
/* The key, which stays valid until the group is done, hangs on that lease from now on; on none
 * where there is no such lease. */
enum err lease_group_hang(struct lease_group *group, struct bytes key, int64_t id);
/* All keys that hang on the lease, and some that did; one may come twice.  In no order. */
void lease_group_keys(const struct lease_group *group, int64_t id, lessor_key_fn *fn,
		      void *context);

/* What was granted and what ended, in order; in the arena. */
enum err lease_group_list(const struct lease_group *group, struct arena *arena,
			  const struct group_lease **ret_leases, size_t *ret_count);

/* Takes back all steps but the first `count`. */
void lease_group_undo(struct lease_group *group, size_t count);
/* Under the lock: everybody sees the group, and the next one begins. */
void lease_group_publish(struct lease_group *group, int64_t now_ns);

#endif
