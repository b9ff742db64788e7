/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/write/reclaim.h"

#include "shim/base/log.h"
#include "shim/store/vfs/private_index.h"

#include <assert.h>
#include <sys/param.h>

#define STEP_SHARE 4 /* of the remaining history */
#define RETRY_NS NS_PER_SECOND

static int64_t now_ns(const struct reclaimer *reclaimer)
{
	return clock_now_ns(reclaimer->store->config.clock);
}

void reclaimer_init(struct reclaimer *reclaimer, struct store *store, const struct sweeper *sweeper)
{
	*reclaimer = (struct reclaimer){
		.store = store, .sweeper = sweeper, .sample_revision = store_head(store)};
	reclaimer->sample_ns = now_ns(reclaimer);
}

/* --- ops -------------------------------------------------------------------------------------- */

static void on_done(struct op *op)
{
	struct reclaimer *reclaimer = container_of(op, struct reclaimer, op);
	const struct store *store = reclaimer->store;

	reclaimer->is_op_pending = false;
	if (op->err)
		return;
	reclaimer->retry_ns = 0;
	if (op->kind == OP_ALARM_CLEAR && op->out.alarm_changed)
		log_info("the database has space again, so the NOSPACE alarm is cleared",
			 LOG_INT("used-bytes", quota_used_bytes(store)),
			 LOG_INT("compacted", store_compacted(store)));
}

static void submit(struct reclaimer *reclaimer, const struct op *op)
{
	assert(!reclaimer->is_op_pending);
	memcpy(&reclaimer->op, op, sizeof(*op));
	reclaimer->op.on_done = on_done;
	reclaimer->is_op_pending = !store_submit(reclaimer->store, &reclaimer->op);
}

/* Clearing also ends the alarm of a full disk, so it waits until the disk has space too. */
static void clear_alarm(struct reclaimer *reclaimer)
{
	if (!atomic_load(&reclaimer->store->obstacle.is_disk_full))
		submit(reclaimer, &(struct op){.kind = OP_ALARM_CLEAR, .in.alarm = ALARM_NOSPACE});
}

static int64_t oldest_revision(const struct store *store)
{
	return MAX(store_compacted(store), 1);
}

static void compact_oldest(struct reclaimer *reclaimer)
{
	int64_t from = oldest_revision(reclaimer->store);
	int64_t step = MAX((store_head(reclaimer->store) - from) / STEP_SHARE, 1);
	int64_t revision = MIN(from + step, reclaimer->aged_revision);

	if (revision > from)
		submit(reclaimer,
		       &(struct op){.kind = OP_COMPACT, .in.compact.revision = revision});
}

/* --- steps ------------------------------------------------------------------------------------ */

/* The sender of a request reports its own wait. */
static void note_exhausted(struct reclaimer *reclaimer)
{
	if (!reclaimer->is_exhausted && reclaimer->cause == RECLAIM_FOR_ALARM)
		log_error("the current data fills the quota, so compaction cannot free space. "
			  "Delete objects, or raise quota-backend-bytes",
			  LOG_INT("used-bytes", quota_used_bytes(reclaimer->store)));
	reclaimer->is_exhausted = true;
}

/* The queue of a client that has stopped reading its watch is released only at a compaction. */
static void release_watchers(const struct store *store)
{
	const struct store_listener *listener = &store->config.listener;

	if (listener->on_compact)
		listener->on_compact(listener->context, store_compacted(store));
}

/* Runs while the sweep has nothing that it may remove. */
static void step(struct reclaimer *reclaimer)
{
	const struct store *store = reclaimer->store;
	bool is_held = sweeper_pending(reclaimer->sweeper);
	bool may_compact = !is_held && !store->config.quota.keeps_history;
	bool has_history = oldest_revision(store) < reclaimer->cause_head;
	bool has_room =
		quota_has_goal(store) || (!(may_compact && has_history) && quota_has_margin(store));

	if (reclaimer->cause == RECLAIM_FOR_ALARM && has_room) {
		clear_alarm(reclaimer);
	} else if (is_held) {
		release_watchers(store);
	} else if (may_compact) {
		if (!has_history)
			note_exhausted(reclaimer);
		compact_oldest(reclaimer);
	}
}

static int64_t kept_ns(const struct reclaimer *reclaimer)
{
	if (!reclaimer->is_exhausted)
		return RECLAIM_AGE_NS;
	return reclaimer->cause == RECLAIM_FOR_ALARM ? RECLAIM_EXHAUSTED_AGE_NS
						     : RECLAIM_REQUEST_AGE_NS;
}

static void age_history(struct reclaimer *reclaimer, int64_t now)
{
	if (now - reclaimer->sample_ns < kept_ns(reclaimer))
		return;
	reclaimer->aged_revision = reclaimer->sample_revision;
	reclaimer->sample_revision = store_head(reclaimer->store);
	reclaimer->sample_ns = now;
}

static bool can_write(struct store *store)
{
	bool leads;

	pthread_mutex_lock(&store->lease_lock);
	leads = lessor_leads(store->lessor);
	pthread_mutex_unlock(&store->lease_lock);
	return leads && !private_index_is_on();
}

/* The writer takes turn after turn during a sweep, which rests while clients wait for a merge. */
static bool is_waiting(const struct reclaimer *reclaimer)
{
	return reclaimer->is_op_pending ||
	       (!sweeper_settled(reclaimer->sweeper) && !reclaimer->store->wait.causes);
}

static enum reclaim_cause find_cause(struct store *store)
{
	bool has_alarm = quota_is_reclaiming(store);
	bool is_over =
		store->quota_bytes > 0 && atomic_load(&store->in_use_bytes) >= store->quota_bytes;

	if ((!has_alarm && !is_over && !quota_has_request(store)) || !can_write(store))
		return RECLAIM_IDLE;
	if (has_alarm)
		return RECLAIM_FOR_ALARM;
	/* The quota does not refuse the windows of sync, so they can exceed it without an alarm. */
	if (is_over && quota_is_managed(store))
		store_request_room(store, 0);
	return quota_has_request(store) ? RECLAIM_FOR_REQUEST : RECLAIM_IDLE;
}

static void change_cause(struct reclaimer *reclaimer, enum reclaim_cause cause)
{
	if (cause == RECLAIM_FOR_REQUEST)
		log_info("compacting old history, because sync or a large write needs space in "
			 "the quota",
			 LOG_INT("used-bytes", quota_used_bytes(reclaimer->store)));
	reclaimer->cause = cause;
	reclaimer->cause_head = store_head(reclaimer->store);
	reclaimer->retry_ns = 0;
	reclaimer->is_exhausted = false;
}

void reclaimer_turn(struct reclaimer *reclaimer)
{
	enum reclaim_cause cause = find_cause(reclaimer->store);
	int64_t now = now_ns(reclaimer);

	age_history(reclaimer, now);
	if (cause != reclaimer->cause)
		change_cause(reclaimer, cause);
	if (cause == RECLAIM_IDLE || is_waiting(reclaimer) || now < reclaimer->retry_ns)
		return;
	reclaimer->retry_ns = now + RETRY_NS;
	step(reclaimer);
}

int64_t reclaimer_due_ns(const struct reclaimer *reclaimer)
{
	return reclaimer->cause == RECLAIM_IDLE || is_waiting(reclaimer) ? INT64_MAX
									 : reclaimer->retry_ns;
}
