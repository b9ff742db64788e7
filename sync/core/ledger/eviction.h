/* SPDX-License-Identifier: Apache-2.0 */
/* eviction.h - chooses the records that a full store drops, so that no busy writer displaces the
 * records of the others.  Pure.  Errors: NOMEM (a fault). */
#ifndef SYNC_CORE_LEDGER_EVICTION_H
#define SYNC_CORE_LEDGER_EVICTION_H

#include "shim/base/err.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct eviction_item {
	uint64_t group; /* a hash of what the records of one writer share, such as their key */
	size_t bytes;
	bool is_dropped;
};

/* `items` is ordered by age, the oldest first.  Drops the oldest item of the group that takes the
 * most space, again and again, until at most `bytes_max` are left.  Items that are marked as
 * dropped already stay so, and take no space. */
enum err eviction_choose(struct eviction_item *items, size_t count, size_t bytes_max);

#endif
