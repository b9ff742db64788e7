/* SPDX-License-Identifier: Apache-2.0 */
/* grow.h - allocates concatenated names and growing arrays.
 *
 * Errors: false if memory runs out or the arena is full.  The caller logs the fault. */
#ifndef SHIM_BASE_GROW_H
#define SHIM_BASE_GROW_H

#include "shim/base/arena.h"

/* Concatenates the parts. */
bool join_in_arena(struct arena *arena, const struct bytes *parts, size_t count,
		   struct bytes *ret_joined);

/* These two double the capacity of a full array.  An empty array gets `first` elements of `size`
 * bytes.  list: the address of the pointer to the array. */
bool grow_in_arena(struct arena *arena, void *list, size_t *capacity, size_t first, size_t size);
bool grow_on_heap(void *list, size_t *capacity, size_t first, size_t size);

#endif
