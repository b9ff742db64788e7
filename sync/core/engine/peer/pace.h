/* SPDX-License-Identifier: Apache-2.0 */
/* pace.h - adapts the size of batches to the speed of a connection.
 *
 * A batch counts only when all of it has arrived, so it must be small compared with what one
 * connection carries.  Each connection starts with small batches.  The size grows while batches are
 * answered quickly, and shrinks when they wait in a queue.  The measured time includes that queue,
 * which keeps the delay for other messages at a few seconds.
 *
 * Sizes can have any unit.  Pure. */
#ifndef SYNC_ENGINE_PACE_H
#define SYNC_ENGINE_PACE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct pace {
	size_t size; /* of the next batch */
	size_t size_min;
	size_t size_max;
	int64_t round_trip_ms; /* the shortest time in which anything was answered */
	/* The delays, beyond the round trip, below which the size grows and above which it shrinks.
	 * pace_init() sets those of sync. */
	int64_t grow_ms;
	int64_t shrink_ms;
};

/* A batch that is being timed.  Zeroed memory is none. */
struct timed_batch {
	size_t size;
	int64_t sent_ms;
};

void pace_init(struct pace *pace, size_t size_first, size_t size_max);
void pace_note_round_trip(struct pace *pace, int64_t round_trip_ms);
/* Adapts the size to the answer for the batch, and clears the batch. */
void pace_answered(struct pace *pace, struct timed_batch *batch, int64_t now_ms);

#endif
