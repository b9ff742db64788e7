/* SPDX-License-Identifier: Apache-2.0 */
/* auth_cache.h - one thread's copy of the users and permissions, refreshed when the record changes.
 *
 * The store's writer has one cache and consults it before each op (store_guard in store.h), so a
 * change of users applies to every later write.  A thread that serves reads has its own cache.
 *
 * Ownership: the contents of `permissions` are valid until the next auth_cache_refresh() or op.
 * Errors: those of the store.  While the record is unreadable, every request is refused. */
#ifndef SHIM_AUTH_AUTH_CACHE_H
#define SHIM_AUTH_AUTH_CACHE_H

#include "shim/auth/permission.h"
#include "shim/auth/users_cache.h"
#include "shim/store/store.h"

struct auth_cache {
	uint64_t version; /* the store's guard version of this copy; 0: nothing is cached */
	struct users_cache cache;
	struct permission permissions;
};

void auth_cache_init(struct auth_cache *auth);
void auth_cache_fini(struct auth_cache *auth);

/* Makes this cache authorize the store's writes.  See store_set_guard() for `beside`. */
void auth_cache_guard_store(struct auth_cache *auth, struct store *store, const char *beside);

/* Brings a reader's cache up to date. */
enum err auth_cache_refresh(struct auth_cache *auth, const struct store *store,
			    struct store_reader *reader);

/* Lets fn apply one change of users.h to a draft, and stores the result.  Call it on the writer,
 * with the writer's cache.  AUTH_FULL: the record would grow beyond bytes_max. */
typedef enum err auth_cache_change_fn(struct users *draft, const void *context);
enum err auth_cache_change(struct auth_cache *auth, struct apply *apply, auth_cache_change_fn *fn,
			   const void *context, size_t bytes_max);

#endif
