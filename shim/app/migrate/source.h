/* SPDX-License-Identifier: Apache-2.0 */
/* source.h - where keys are imported from: each kind gives the live keys of one moment, as often as
 * it is asked, so that what was written can be compared with them.
 *
 * Ownership: source_open_*() .. close(); keys are valid during the call.
 * Threads: one.  Errors: in words. */
#ifndef SHIM_APP_MIGRATE_SOURCE_H
#define SHIM_APP_MIGRATE_SOURCE_H

#include "shim/base/buffer.h"
#include "shim/store/store.h"
#include "sync/etcd/client.h"

struct sink {
	enum err (*key)(void *context, const struct kv *kv, char *problem);
	enum err (*lease)(void *context, int64_t id, int64_t ttl_seconds, char *problem);
	void *context;
};

/* Whether a source gave all that its store has acknowledged. */
enum extent {
	EXTENT_WHOLE,
	EXTENT_UNSURE, /* nobody can tell from what is there */
	EXTENT_SHORT,  /* it did not */
};

struct source {
	/* All keys that begin with the prefix, in any order, and all leases. */
	enum err (*read)(struct source *source, const struct sink *sink, char *problem);
	/* The same keys again, without leases. */
	enum err (*read_again)(struct source *source, const struct sink *sink, char *problem);
	/* Fills `users`, or says in `users_remark` why they stay behind.  dir: has room for a copy
	 * of that store.  NULL: they were read when it was opened. */
	void (*read_users)(struct source *source, const char *dir);
	void (*close)(struct source *source);
	const char *name; /* the caller's, like the next */
	const char *prefix;
	int64_t revision;    /* of that moment */
	int64_t keys;	     /* how many there are, for people who wait */
	struct buffer users; /* the record of shim/auth/users.h; empty: none can be had */
	enum extent extent;
	char remark[STORE_PROBLEM_BYTES]; /* why it is not whole, and the way out */
	char users_remark[STORE_PROBLEM_BYTES];
};

/* Of several remarks the gravest stays. */
void source_remark(struct source *source, enum extent extent, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* An etcd's snapshot or member/snap/db, or a kine's SQLite file: its beginning tells. */
enum err source_open_file(const char *path, const char *prefix, struct source **ret_source,
			  char problem[STORE_PROBLEM_BYTES]);
/* A running etcd; read at the revision that it has now. */
enum err source_open_etcd(const struct etcd_access *access, const char *prefix,
			  struct source **ret_source, char problem[STORE_PROBLEM_BYTES]);

/* For source_open_file(). */
enum err source_open_bolt(const char *path, const char *prefix, struct source **ret_source,
			  char problem[STORE_PROBLEM_BYTES]);
enum err source_open_kine(const char *path, const char *prefix, struct source **ret_source,
			  char problem[STORE_PROBLEM_BYTES]);

/* A name in the folder of that file, for the caller to free; NULL: no memory. */
char *path_beside(const char *path, const char *name);

/* For a prefix that no key begins with: a typo, or another cluster's. */
enum err prefix_unknown(const char *name, const char *prefix, char problem[STORE_PROBLEM_BYTES]);

static inline bool prefix_has(const char *prefix, struct bytes key)
{
	size_t size = strlen(prefix);

	return !size || (key.size >= size && !memcmp(key.data, prefix, size));
}

#endif
