/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/restore_hold.h"

#include "sync/fleet/records/rollout.h"

#define PLACEMENTS FLEET_OBJECTS PLACEMENT_KEYS
#define KEY(text) {.data = (const uint8_t *)(text), .size = sizeof(text) - 1}

const struct range_op restore_hold_ranges[HOLD_RANGES] = {
	[HOLD_ROLLOUTS] = {.key = KEY(FLEET_ROLLOUTS), .end = KEY(FLEET_ROLLOUTS "\xff")},
	[HOLD_PLACEMENTS] = {.key = KEY(PLACEMENTS),
			     .end = KEY(PLACEMENTS "\xff"),
			     .keys_only = true},
};

enum err restore_hold_rollout(struct bytes record, struct buffer *ret_record)
{
	struct rollout rollout;
	struct workspace work;
	bool is_done;

	rollout_read(record, &rollout);
	if (!rollout.current[0] || rollout.lineage.held == rollout.sequence)
		return ERR_OK;
	rollout_hold(&rollout);
	workspace_init(&work);
	is_done = buffer_append(ret_record, rollout_write(&work, &rollout)) && !work.failed;
	workspace_fini(&work);
	return is_done ? ERR_OK : fault(ERR_NOMEM, "a rollout record");
}

static bool has_placement(const struct range_result *placements, struct bytes name)
{
	for (size_t i = 0; i < placements->kv_count; i++) {
		struct bytes key = placements->kvs[i].key;

		if (slice_skip(&key, PLACEMENTS) && bytes_equal(key, name))
			return true;
	}
	return false;
}

/* A record outlives its Placement, and `kedge fleet recover` then does not release it. */
int64_t restore_hold_count(const struct range_result results[HOLD_RANGES])
{
	int64_t count = 0;

	for (size_t i = 0; i < results[HOLD_ROLLOUTS].kv_count; i++) {
		struct kv record = results[HOLD_ROLLOUTS].kvs[i];
		struct rollout rollout;

		rollout_read(record.value, &rollout);
		count += rollout.lineage.held && slice_skip(&record.key, FLEET_ROLLOUTS) &&
			 has_placement(&results[HOLD_PLACEMENTS], record.key);
	}
	return count;
}
