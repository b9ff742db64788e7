/* SPDX-License-Identifier: Apache-2.0 */
/* grow.h - memory for what grows: names made of parts, and lists.
 *
 * Errors: false where memory is out or the arena is full; the caller says the fault. */
#ifndef SYNC_GROW_H
#define SYNC_GROW_H

#include "shim/base/arena.h"

/* The parts one after the other. */
bool join_in_arena(struct arena *arena, const struct bytes *parts, size_t count,
		   struct bytes *ret_joined);

/* Doubles the capacity of a list that is full, from `first` elements of that size on.  list: the
 * address of its pointer. */
bool grow_in_arena(struct arena *arena, void *list, size_t *capacity, size_t first, size_t size);
bool grow_on_heap(void *list, size_t *capacity, size_t first, size_t size);

#endif
