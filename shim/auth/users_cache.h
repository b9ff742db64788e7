/* SPDX-License-Identifier: Apache-2.0 */
/* users_cache.h - the decoded record of users, updated without decoding it again as a whole.
 *
 * The cache keeps each user and role in both forms, encoded and decoded.  An update decodes only
 * the entries whose bytes differ from the cached ones, and a write encodes only the entries that a
 * draft replaced.  The result of an update depends on the given bytes alone, so a rollback and a
 * change that was replicated from the other member of a pair need no special handling.
 *
 * Ownership: what an update returns is valid until the next update begins.
 * Threads: one at a time.  Errors: DAMAGED, NOMEM, AUTH_FULL. */
#ifndef SHIM_AUTH_USERS_CACHE_H
#define SHIM_AUTH_USERS_CACHE_H

#include "shim/auth/permission.h"

/* The users or the roles: parallel arrays, sorted by name. */
struct users_cache_list {
	size_t count, capacity;
	struct bytes *encoded; /* the whole field, with its tag and length */
	void **decoded;
	struct permission_role **ranges; /* NULL for each user */
};

enum users_cache_kind { USERS_CACHE_USERS, USERS_CACHE_ROLES, USERS_CACHE_KINDS };

struct users_cache {
	struct arena arena;  /* holds the entries, including those that have been replaced */
	size_t live_bytes;   /* the arena's size after the last complete decoding */
	size_t record_bytes; /* the size of the encoded record */
	struct users_cache_list lists[USERS_CACHE_KINDS];
	struct users_cache_list spare[USERS_CACHE_KINDS]; /* the next update fills these */
};

void users_cache_init(struct users_cache *cache);
void users_cache_fini(struct users_cache *cache);

/* The bytes are copied.  An empty record means that there are no users. */
enum err users_cache_update(struct users_cache *cache, struct bytes record,
			    struct permission *ret_permissions);

/* Writes the same bytes as users_write(), for a draft of the result of the last update.
 * AUTH_FULL: they exceed the maximum of the buffer. */
enum err users_cache_write(const struct users_cache *cache, const struct users *draft,
			   struct buffer *out);

#endif
