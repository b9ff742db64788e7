/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/flapping.h"

static bool advances(const struct flapping_streak *streak, const struct direction_progress *now,
		     enum group group)
{
	return now->position[group] > streak->position ||
	       now->partial_bytes[group] > streak->partial_bytes_max;
}

/* The pages of one full resync can fill the link, so that the opposite resync has to wait. */
static bool resync_advances(const struct flapping *flapping, const struct peer_progress *progress)
{
	for (int direction = 0; direction < DIRECTIONS; direction++) {
		const struct direction_progress *now = &progress->directions[direction];
		const struct flapping_streak *core = &flapping->streaks[direction][GROUP_CORE];

		if (now->pages > flapping->pages[direction] ||
		    (now->resync && now->partial_bytes[GROUP_CORE] > core->partial_bytes_max))
			return true;
	}
	return false;
}

static void update_direction(struct flapping *flapping, enum direction direction,
			     const struct direction_progress *now, bool is_resync_advancing)
{
	struct flapping_streak *streaks = flapping->streaks[direction];
	bool core_advances = advances(&streaks[GROUP_CORE], now, GROUP_CORE);

	flapping->pages[direction] = now->pages;
	for (int group = 0; group < GROUPS; group++) {
		if (is_resync_advancing || core_advances || !now->is_pending[group] ||
		    advances(&streaks[group], now, group))
			streaks[group] = (struct flapping_streak){
				.has_advanced = true,
				.partial_bytes_max = now->partial_bytes[group],
			};
		streaks[group].position = now->position[group];
	}
}

void flapping_update(struct flapping *flapping, const struct peer_progress *progress)
{
	bool is_resync_advancing = resync_advances(flapping, progress);

	for (int direction = 0; progress->is_ready && direction < DIRECTIONS; direction++)
		update_direction(flapping, direction, &progress->directions[direction],
				 is_resync_advancing);
}

/* A better network would not help if the store refuses the changes, or a key is too large. */
static enum stall_cause cause_of(const struct peer_progress *progress, enum direction direction)
{
	bool is_inbound = direction == DIRECTION_IN;
	bool is_specific = is_inbound ? progress->refusal != ERR_OK : progress->has_huge_key;

	return is_specific ? stall_cause_of(progress, is_inbound) : STALL_RECONNECTING;
}

static void end_connection(struct flapping_streak *streak, enum stall_cause cause,
			   int64_t opened_ms, int64_t now_ms)
{
	if (streak->has_advanced) {
		streak->has_advanced = false;
		return;
	}
	if (!streak->connections++)
		streak->since_ms = opened_ms;
	if (streak->connections >= FLAPPING_CONNECTIONS_MIN &&
	    now_ms - streak->since_ms >= STALL_MS)
		streak->cause = cause;
}

void flapping_end(struct flapping *flapping, const struct peer_progress *progress,
		  int64_t opened_ms, int64_t now_ms)
{
	flapping_update(flapping, progress);
	for (int direction = 0; direction < DIRECTIONS; direction++) {
		flapping->pages[direction] = 0;
		for (int group = 0; group < GROUPS; group++)
			end_connection(&flapping->streaks[direction][group],
				       cause_of(progress, direction), opened_ms, now_ms);
	}
}

const struct flapping_streak *flapping_stall(const struct flapping *flapping)
{
	for (int direction = 0; direction < DIRECTIONS; direction++)
		for (int group = 0; group < GROUPS; group++)
			if (flapping->streaks[direction][group].cause)
				return &flapping->streaks[direction][group];
	return NULL;
}
