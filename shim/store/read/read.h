/* SPDX-License-Identifier: Apache-2.0 */
/* read.h - ranges: which keys an answer has, in which order, with which count.
 *
 * Ownership: a set owns its items, not the key bytes, which are the index's: the caller holds a pin
 * (or is the writer).  Threads: whoever owns the set.
 * Source: etcd's server/etcdserver/txn/range.go and server/storage/mvcc/kvstore_txn.go. */
#ifndef SHIM_STORE_READ_READ_H
#define SHIM_STORE_READ_READ_H

#include "shim/store/internal.h"

struct range_item {
	struct kv kv; /* value: size only */
	int64_t row;
};

#define RANGE_ITEMS_INLINE 4  /* most requests ask for one key */
#define RANGE_ITEMS_KEPT 1024 /* the room for so many is not worth a change: 72 KiB */

struct range_set {
	struct range_item *items;
	size_t count;
	size_t capacity;
	int64_t total; /* live keys in the range: the answer's count */
	bool more;
	struct range_item inline_items[RANGE_ITEMS_INLINE];
};

struct range_source {
	const struct index *index;
	pthread_rwlock_t *index_lock; /* NULL for the writer */
	struct conn *conn;	      /* for sorting by value */
};

/* A search for what an op selects.  A long one goes in steps, each under one shared lock: between
 * them the writer gets the lock and a loop may serve others.  The pin keeps what it reads from
 * changing. */
#define RANGE_STEP_KEYS 2000 /* looked at in one step */

struct range_search {
	struct range_source source;
	const struct range_op *op; /* stays until the end */
	int64_t revision;	   /* which the caller has checked */
	struct range_set *set;
	size_t fetch_max;  /* etcd's limit + 1 where nothing is filtered or sorted; else SIZE_MAX */
	struct bytes from; /* where the next step begins */
	uint8_t *place;	   /* the memory of `from` after the first step */
	struct bytes last; /* key looked at */
	size_t step_keys;  /* looked at in this step */
	bool is_cut;	   /* this step ended before the range did */
	enum err err;
};

/* Begins with an empty set, which the caller frees, also when the search fails. */
void range_search_init(struct range_search *search, const struct range_source *source,
		       const struct range_op *op, int64_t revision, struct range_set *set);
/* ERR_AGAIN: there is more to do.  ERR_OK: the set is complete, in its order, cut to the limit. */
enum err range_search_step(struct range_search *search);
void range_search_fini(struct range_search *search); /* at any time; twice is harmless */

/* All steps at once; on an error the set holds nothing. */
enum err range_gather(const struct range_source *source, const struct range_op *op,
		      int64_t revision, struct range_set *set);
void range_set_fini(struct range_set *set);

/* The set as a result in the arena, keys and values copied; revision is for the header. */
enum err range_deliver(const struct range_source *source, const struct range_op *op,
		       const struct range_set *set, struct arena *arena,
		       struct range_result *ret_result);

#endif
