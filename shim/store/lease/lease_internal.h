/* SPDX-License-Identifier: Apache-2.0 */
/* lease_internal.h - what lease.c and lease_group.c share about leases and the keys on them. */
#ifndef SHIM_STORE_LEASE_LEASE_INTERNAL_H
#define SHIM_STORE_LEASE_LEASE_INTERNAL_H

#include "shim/base/heap.h"
#include "shim/base/list.h"
#include "shim/base/table.h"
#include "shim/store/lease/lease.h"

struct lessor {
	struct table leases; /* by id */
	struct table keys;   /* attachments by key */
	struct heap by_expiry;
	bool leads;	     /* time counts */
	bool is_paused;	     /* no lease is due, even if time counts */
	struct table coming; /* the writer's: leases that its group grants */
};

struct lease {
	struct table_node node; /* of lessor.leases, or .coming */
	struct heap_node place;
	struct list keys; /* attachments */
	size_t key_count;
	int64_t id;
	int64_t ttl_seconds;
	int64_t expiry_ns;
	bool is_postponed; /* it has expired, and expiry_ns is the next attempt to revoke it */
	/* The writer's, for the group in the making. */
	struct list coming_keys;
	bool is_ending;
};

/* A key on a lease. */
struct attachment {
	struct table_node node;
	struct list on_lease; /* lease.keys, or .coming_keys */
	struct lease *lease;
	size_t key_bytes;
	uint8_t key[];
};

static inline struct bytes attachment_bytes(const struct attachment *attachment)
{
	return bytes_of(attachment->key, attachment->key_bytes);
}

/* NULL: there is none. */
struct lease *lease_in(const struct table *leases, int64_t id);
uint64_t lease_hash(int64_t id);

/* On nothing yet; NULL: memory is out. */
struct lease *lease_new(int64_t id, int64_t ttl_seconds);
struct attachment *attachment_new(struct bytes key);

/* These cannot fail, but for a place in the heap, which lessor_reserve() has made sure of. */
bool lessor_reserve(struct lessor *lessor, size_t more);
void lessor_add(struct lessor *lessor, struct lease *lease, int64_t now_ns);
/* Its key hangs on `lease` from now on and on no other. */
void lessor_hang(struct lessor *lessor, struct attachment *attachment, struct lease *lease);
/* Frees the lease and lets go of its keys. */
void lessor_end(struct lessor *lessor, struct lease *lease);

#endif
