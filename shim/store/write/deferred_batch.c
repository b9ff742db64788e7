/* SPDX-License-Identifier: Apache-2.0 */
/* deferred_batch.c - decides whether a batch is deferred or committed. */
#include "shim/store/write/deferred.h"

#include "shim/store/write/batch.h"

/* Whether the batch has a change that is never deferred.  That includes a client's revocation of a
 * lease. */
static bool has_more_than_rows(const struct batch *batch)
{
	return batch->has_savepoint || batch->has_guarded || batch->compacted != NEVER_COMPACTED ||
	       batch->alarms_raised || batch->alarms_cleared || batch->revoked || batch->settles;
}

static void remember_heartbeat_lease(struct deferred *deferred, int64_t id)
{
	deferred->heartbeat_leases[deferred->heartbeat_lease_next++ %
				   DEFERRED_HEARTBEAT_LEASES_MAX] = id;
}

/* Returns whether the lease was remembered. */
static bool forget_heartbeat_lease(struct deferred *deferred, int64_t id)
{
	bool is_found = false;

	for (size_t i = 0; i < DEFERRED_HEARTBEAT_LEASES_MAX; i++) {
		if (deferred->heartbeat_leases[i] != id)
			continue;
		deferred->heartbeat_leases[i] = 0;
		is_found = true;
	}
	return is_found;
}

/* Returns whether all changes of leases may be deferred.  It must see every group, because any
 * client may reuse the ID of a lease that has ended. */
static bool note_lease_changes(struct deferred *deferred, const struct deferred_group *group,
			       const struct store_config *config)
{
	int64_t ttl_seconds_max = config->defers_grants ? DEFERRED_GRANT_SECONDS_MAX : 0;
	bool may_defer = true;

	for (size_t i = 0; i < group->lease_count; i++) {
		const struct group_lease *lease = &group->leases[i];
		bool had_heartbeat = forget_heartbeat_lease(deferred, lease->id);

		may_defer &=
			lease->ttl_seconds ? lease->ttl_seconds <= ttl_seconds_max : had_heartbeat;
	}
	return may_defer;
}

static bool is_heartbeat(struct deferred *deferred, struct batch *batch,
			 const struct change *change)
{
	deferred_judge_fn *judge = batch->store->config.light;
	const struct event *event = &change->event;
	struct bytes old = {0};
	enum deferred_answer answer;
	uint8_t *room;

	if (event->type != EVENT_PUT || !change->visible || change->merged)
		return false;
	answer = judge(event->kv.key, event->kv.value, NULL);
	if (answer == DEFERRED_YES_WITH_LEASE && event->kv.lease) {
		remember_heartbeat_lease(deferred, event->kv.lease);
		return true;
	}
	if (answer != DEFERRED_ASKS_OLD)
		return answer == DEFERRED_YES;
	if (!event->has_prev || event->prev.lease != event->kv.lease)
		return false;
	room = arena_alloc(&batch->reads, event->prev.value.size + 1);
	if (!room || batch_check_transaction(batch, conn_value_read(batch->conn, event->prev_row,
								    event->prev.value.size, room)))
		return false;
	old = bytes_of(room, event->prev.value.size);
	return judge(event->kv.key, event->kv.value, &old) == DEFERRED_YES;
}

static bool has_heartbeats_only(struct deferred *deferred, struct batch *batch)
{
	bool is_all_heartbeats = true;

	for (size_t i = 0; i < batch->change_count && is_all_heartbeats; i++)
		is_all_heartbeats = is_heartbeat(deferred, batch, &batch->changes[i]);
	batch_forget_reads(batch);
	return is_all_heartbeats;
}

bool deferred_takes(struct deferred *deferred, struct batch *batch, bool may_defer)
{
	int64_t now_ns = clock_now_ns(batch->store->config.clock);
	struct deferred_group group = {.changes = batch->changes,
				       .change_count = batch->change_count};

	if (lease_group_list(&batch->leases, &batch->scratch, &group.leases, &group.lease_count) ||
	    !note_lease_changes(deferred, &group, &batch->store->config) || !may_defer ||
	    has_more_than_rows(batch) || now_ns >= deferred_due_ns(deferred))
		return false;
	/* An empty batch is no reason to commit the buffer. */
	if (!group.change_count && !group.lease_count)
		return !deferred_is_empty(deferred);
	return batch->head <= deferred->reserved && has_heartbeats_only(deferred, batch) &&
	       deferred_stage(deferred, &group);
}

/* The revisions that an earlier process may have lost stay reserved until the head passes them. */
static int64_t wanted_reservation(const struct deferred *deferred, const struct batch *batch,
				  bool may_defer)
{
	int64_t lost = atomic_load(&batch->store->lost_until);

	if (!may_defer)
		return lost > batch->head ? lost : 0;
	if (!batch->change_count || batch->head + DEFERRED_RESERVE / 2 < deferred->reserved)
		return deferred->reserved;
	return batch->head + DEFERRED_RESERVE;
}

enum err deferred_reserve(struct deferred *deferred, struct batch *batch, bool may_defer)
{
	deferred->reserving = wanted_reservation(deferred, batch, may_defer);
	if (deferred->reserving == deferred->reserved)
		return ERR_OK;
	return conn_setting_set(batch->conn, SETTING_LIGHT, deferred->reserving);
}
