/* SPDX-License-Identifier: Apache-2.0 */
/* change_order.h - sorts changes so that each one follows the changes whose effects it needs.
 *
 * Changes that need each other, such as a StatefulSet and the claims that it owns, form a group
 * that belongs in one commit.  Within a group, the strict effects (effect.h) still come first.
 * A change moves only to get ahead of an earlier change that needs it.
 *
 * Pure, and O(n log n) in the number of effects.  Errors: NOMEM (a fault). */
#ifndef SYNC_CORE_MERGE_CHANGE_ORDER_H
#define SYNC_CORE_MERGE_CHANGE_ORDER_H

#include "sync/core/merge/effect.h"

struct ordered_change {
	struct bytes key;
	size_t bytes; /* for the caller, like the next field */
	int rank;
	struct change_effects effects; /* The lists need not be sorted. */
	bool is_blocked; /* The sort passes this on to every change that needs this one. */
	size_t group;	 /* set by the sort; ascending */
	size_t position; /* used by the sort */
};

enum err change_order_sort(struct ordered_change *changes, size_t count);

#endif
