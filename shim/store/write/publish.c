/* SPDX-License-Identifier: Apache-2.0 */
/* publish.c - what follows a commit: the head moves, watchers and figures hear of it. */
#include "shim/store/write/writer.h"

#include "shim/store/files/users_copy.h"

#include <assert.h>

void store_commit_publish(const struct store_commit *commit)
{
	struct store *store = commit->store;

	/* Whoever asks for a lease sees it go in the same moment as its keys. */
	pthread_mutex_lock(&store->lease_lock);
	store_publish_head(store, commit->head_revision, store->writer->batch.wait);
	lease_group_publish(&store->writer->batch.leases, clock_now_ns(store->config.clock));
	pthread_mutex_unlock(&store->lease_lock);
}

/* What was just written is what will be read: by watchers that want the previous value, by the next
 * update that loses its compare, by sync's hook before the next write. */
void writer_keep_values(struct writer *writer)
{
	const struct batch *batch = &writer->batch;
	struct value_row rows[VALUE_ROWS_MAX];
	size_t count = 0;

	for (size_t i = 0; i < batch->change_count; i++) {
		const struct change *change = &batch->changes[i];
		bool replaces = change->visible && change->event.has_prev;

		rows[count++] =
			(struct value_row){.row = change->row,
					   .value = change->event.kv.value,
					   .meta = change->meta,
					   .replaces = replaces ? change->event.prev_row : 0};
		if (count < VALUE_ROWS_MAX && i + 1 < batch->change_count)
			continue;
		value_cache_put_rows(writer->store->values, rows, count);
		count = 0;
	}
}

void writer_publish(struct writer *writer)
{
	struct batch *batch = &writer->batch;
	struct store *store = writer->store;
	const struct store_listener *listener = &store->config.listener;
	struct store_commit commit = {
		.store = store,
		.batches = batch->events,
		.batch_count = batch->event_count,
		.head_revision = batch->head,
	};
	bool has_wait_changed = batch->wait.causes != store->wait.causes;

	if (batch->has_guarded)
		users_copy_update(store->data_dir, batch->conn);
	if (batch->has_guarded) /* who sees the revision sees what it permits */
		atomic_fetch_add(&store->guard_published, 1);
	if ((batch->head > store_head(store) || store->wait.causes) && listener->on_commit)
		listener->on_commit(listener->context, &commit);
	else
		store_commit_publish(&commit);
	assert(store_head(store) == batch->head);
	if (has_wait_changed)
		client_wait_log(store);
	atomic_fetch_or(&store->alarms, batch->alarms_raised);
	atomic_fetch_and(&store->alarms, ~batch->alarms_cleared);
	if (batch->alarms_cleared & 1u << ALARM_NOSPACE) {
		atomic_store(&store->obstacle.is_disk_full, false);
		atomic_store(&store->quota.is_alarm_manual, false);
	}
	store->live_sum = batch->live_sum;
	if (batch->change_count)
		store->newest_row = batch->changes[batch->change_count - 1].row;
	if (batch->compacted != NEVER_COMPACTED) {
		pins_compact(&store->pins, batch->compacted);
		writer->sweep_from_ns = 0;
		if (listener->on_compact)
			listener->on_compact(listener->context, batch->compacted);
	}
	count_up(&store->counters.puts, batch->puts);
	count_up(&store->counters.deletes, batch->deletes);
	count_up(&store->counters.txns, batch->txns);
	count_up(&store->counters.leases_granted, batch->granted);
	count_up(&store->counters.leases_revoked, batch->revoked);
	count_up(&store->counters.leases_expired, batch->expired);
	batch_clear(batch);
}

void writer_remember(struct writer *writer)
{
	struct store *store = writer->store;
	int64_t now_ns = clock_now_ns(store->config.clock);

	seen_commit(&store->seen, store_settled(store), writer->checkpoint.folds, now_ns);
	place_watch(&store->place, store->db_path, now_ns);
}
