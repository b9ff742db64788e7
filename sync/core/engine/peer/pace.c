/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/peer/pace.h"

#include <assert.h>

#define ROUND_TRIP_MS_MAX 3000 /* a longer time is caused by a queue, not by distance */
#define FAST_MS 250	       /* including the round trip */
#define GROW_MS 2000	       /* these two are in addition to the round trip */
#define SHRINK_MS 5000

void pace_init(struct pace *pace, size_t size_first, size_t size_max)
{
	assert(size_first <= size_max);
	*pace = (struct pace){
		.size = size_first,
		.size_min = (size_first + 1) / 2,
		.size_max = size_max,
		.round_trip_ms = ROUND_TRIP_MS_MAX,
		.grow_ms = GROW_MS,
		.shrink_ms = SHRINK_MS,
	};
}

void pace_note_round_trip(struct pace *pace, int64_t round_trip_ms)
{
	if (round_trip_ms < pace->round_trip_ms)
		pace->round_trip_ms = round_trip_ms;
}

void pace_answered(struct pace *pace, struct timed_batch *batch, int64_t now_ms)
{
	int64_t took_ms = now_ms - batch->sent_ms;
	size_t proven = batch->size * (took_ms < FAST_MS ? 4 : 2);

	if (!batch->size)
		return;
	batch->size = 0;
	pace_note_round_trip(pace, took_ms);
	if (took_ms > pace->round_trip_ms + pace->shrink_ms)
		pace->size = pace->size / 2 > pace->size_min ? pace->size / 2 : pace->size_min;
	else if (took_ms < pace->round_trip_ms + pace->grow_ms && proven > pace->size)
		pace->size = proven < pace->size_max ? proven : pace->size_max;
	assert(pace->size <= pace->size_max);
}
