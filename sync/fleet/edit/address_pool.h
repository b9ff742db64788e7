/* SPDX-License-Identifier: Apache-2.0 */
/* address_pool.h - a range of cluster IPs or node ports, and an apiserver's bitmap of it.
 *
 * Addresses are text, as in service_address.h.  A zeroed pool has no addresses.  Pure. */
#ifndef SYNC_FLEET_EDIT_ADDRESS_POOL_H
#define SYNC_FLEET_EDIT_ADDRESS_POOL_H

#include "shim/store/store.h"
#include "sync/fleet/edit/service_address.h"

#define POOL_ADDRESS_BYTES 46 /* an IPv6 address, and a NUL */

struct address_pool {
	int family;	     /* AF_UNSPEC for ports */
	uint8_t network[16]; /* in network byte order */
	uint64_t first;	     /* the low 64 bits of the address that has the index 0 */
	uint64_t size;
	struct kv bitmap; /* a RangeAllocation; zeroed if there is none */
};

/* The range is "30000-30042" or a CIDR. */
struct address_pool address_pool_of_range(struct workspace *work, struct bytes range);
struct address_pool address_pool_of_bitmap(struct workspace *work, const struct kv *bitmap);

bool address_pool_has(const struct address_pool *pool, const char *address);
void address_pool_at(const struct address_pool *pool, uint64_t index,
		     char ret_address[POOL_ADDRESS_BYTES]);
bool address_pool_is_marked(const struct address_pool *pool, const char *address);
/* The RangeAllocation after a move between two addresses of the pool. */
struct bytes address_pool_move(struct workspace *work, const struct address_pool *pool,
			       const struct address_move *move);

#endif
