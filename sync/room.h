/* SPDX-License-Identifier: Apache-2.0 */
/* room.h - memory for what grows: names made of parts.
 *
 * Errors: false where memory is out or the arena is full; the caller says the fault. */
#ifndef SYNC_ROOM_H
#define SYNC_ROOM_H

#include "shim/base/arena.h"

/* The parts one after the other. */
bool room_join(struct arena *arena, const struct bytes *parts, size_t count,
	       struct bytes *ret_joined);

#endif
