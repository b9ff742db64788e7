/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/edit/address_pool.h"

#include "shim/base/slice.h"
#include "sync/fleet/edit/wire_edit.h"

#include <arpa/inet.h>
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#define BITMAP_BITS_MAX (1 << 20) /* the largest range that an apiserver keeps in a bitmap */
#define BITMAP_IPV6_BITS_MAX 65535

enum { ALLOCATION_RANGE = 2, ALLOCATION_DATA = 3 };

/* An IPv4 address is in the last four of the 16 bytes. */
static size_t start_of(int family)
{
	return family == AF_INET ? 12 : 0;
}

static uint64_t low_bits(const uint8_t address[16])
{
	uint64_t bits = 0;

	for (size_t i = 8; i < 16; i++)
		bits = bits << 8 | address[i];
	return bits;
}

struct address_pool address_pool_of_range(struct workspace *work, struct bytes range)
{
	bool has_ports = slice_until(range, '/').size == range.size;
	struct bytes start = slice_cut(&range, has_ports ? '-' : '/');
	const char *first = (const char *)WORKSPACE_JOIN(work, start).data;
	uint64_t last = strtoull((const char *)WORKSPACE_JOIN(work, range).data, NULL, 10), bits;
	struct address_pool pool = {.family = AF_UNSPEC};

	if (has_ports) {
		pool.first = strtoull(first, NULL, 10);
		if (pool.first && pool.first <= last && last <= UINT16_MAX)
			pool.size = last - pool.first + 1;
		return pool;
	}
	pool.family = strchr(first, ':') ? AF_INET6 : AF_INET;
	bits = 128 - 8 * start_of(pool.family);
	if (last >= bits ||
	    inet_pton(pool.family, first, pool.network + start_of(pool.family)) != 1)
		return pool;
	/* The network address and the broadcast address of IPv4 are not allocated. */
	pool.size = bits - last < 64 ? (UINT64_C(1) << (bits - last)) - 1 : UINT64_MAX;
	pool.first = (low_bits(pool.network) & ~pool.size) + 1;
	pool.size -= pool.family == AF_INET;
	return pool;
}

struct address_pool address_pool_of_bitmap(struct workspace *work, const struct kv *bitmap)
{
	struct address_pool pool =
		address_pool_of_range(work, wire_edit_part(bitmap->value, ALLOCATION_RANGE));
	uint64_t size_max = pool.family == AF_INET6 ? BITMAP_IPV6_BITS_MAX : BITMAP_BITS_MAX;

	pool.size = pool.size < size_max ? pool.size : size_max;
	pool.bitmap = *bitmap;
	return pool;
}

/* The result is at least the pool's size if the address is outside the pool. */
static uint64_t index_of(const struct address_pool *pool, const char *address)
{
	uint8_t ip[16] = {0};

	if (pool->family == AF_UNSPEC)
		return service_address_is_port(address) ? strtoull(address, NULL, 10) - pool->first
							: UINT64_MAX;
	if (inet_pton(pool->family, address, ip + start_of(pool->family)) != 1 ||
	    memcmp(ip, pool->network, 8) != 0)
		return UINT64_MAX;
	return low_bits(ip) - pool->first;
}

bool address_pool_has(const struct address_pool *pool, const char *address)
{
	return index_of(pool, address) < pool->size;
}

void address_pool_at(const struct address_pool *pool, uint64_t index,
		     char ret_address[POOL_ADDRESS_BYTES])
{
	unsigned long long bits = pool->first + index;
	uint8_t ip[16];

	assert(index < pool->size);
	if (pool->family == AF_UNSPEC) {
		snprintf(ret_address, POOL_ADDRESS_BYTES, "%llu", bits);
		return;
	}
	memcpy(ip, pool->network, sizeof(ip));
	for (size_t i = 15; i >= 8; i--, bits >>= 8)
		ip[i] = (uint8_t)bits;
	inet_ntop(pool->family, ip + start_of(pool->family), ret_address, POOL_ADDRESS_BYTES);
}

/* A bitmap is a big-endian number, whose lowest bit has the index 0. */
bool address_pool_is_marked(const struct address_pool *pool, const char *address)
{
	struct bytes bits = wire_edit_part(pool->bitmap.value, ALLOCATION_DATA);
	uint64_t index = index_of(pool, address);

	return index < pool->size && index / 8 < bits.size &&
	       (bits.data[bits.size - 1 - index / 8] >> index % 8 & 1);
}

struct bytes address_pool_move(struct workspace *work, const struct address_pool *pool,
			       const struct address_move *move)
{
	struct bytes old = wire_edit_part(pool->bitmap.value, ALLOCATION_DATA);
	uint64_t from = index_of(pool, move->from), to = index_of(pool, move->to);
	size_t size = old.size + (size_t)(pool->size / 8) + 1, start = 0;
	uint8_t *bits = workspace_array(work, size, 1);

	if (!bits || from >= pool->size || to >= pool->size) {
		work->failed = true;
		return pool->bitmap.value;
	}
	memcpy(bits + size - old.size, old.data, old.size);
	bits[size - 1 - from / 8] &= (uint8_t)~(1U << from % 8);
	bits[size - 1 - to / 8] |= (uint8_t)(1U << to % 8);
	while (!bits[start])
		start++;
	return wire_edit_with_part(work, pool->bitmap.value, ALLOCATION_DATA,
				   bytes_of(bits + start, size - start));
}
