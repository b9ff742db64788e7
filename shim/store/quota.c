/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/quota.h"

#include "shim/store/db/room.h"
#include "shim/store/internal.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/param.h>

/* Shares of the quota. */
#define ALARM_SHARE 40	/* While so much is free, no write raises the alarm of a managed store. */
#define MARGIN_SHARE 20 /* ends the alarm */
#define GOAL_SHARE 4	/* is free after a compaction, which also ends KedgeDatabaseAlmostFull */
/* Long enough for the newest history to become old enough for a compaction. */
#define REQUEST_NS (30 * NS_PER_SECOND)

static_assert(ALARM_SHARE > MARGIN_SHARE && MARGIN_SHARE > GOAL_SHARE,
	      "the alarm ends with more space than it begins with, so it does not flap");

/* --- what counts ------------------------------------------------------------------------------ */

static bool is_live(const struct store *store, const char *key)
{
	struct version room;
	const struct version *version =
		index_get(store->index, bytes_of_string(key), store_head(store), &room);

	return version && !version->tombstone;
}

/* An API server creates the namespace when it starts.  It writes compact_rev_key after five
 * minutes, also with another --etcd-prefix and in a store that only has its Events. */
static bool has_kubernetes(struct store *store)
{
	bool is_found;

	if (atomic_load_explicit(&store->quota.has_kubernetes, memory_order_relaxed))
		return true;
	pthread_rwlock_rdlock(&store->index_lock);
	is_found = is_live(store, "/registry/namespaces/kube-system") ||
		   is_live(store, "compact_rev_key");
	pthread_rwlock_unlock(&store->index_lock);
	if (is_found)
		atomic_store(&store->quota.has_kubernetes, true);
	return is_found;
}

bool quota_is_managed(const struct store *store)
{
	/* The lock and the cached result do not change what the caller sees of the store. */
	return store->config.quota.is_synced || has_kubernetes((struct store *)(uintptr_t)store);
}

int64_t quota_used_bytes(const struct store *store)
{
	return atomic_load(quota_is_managed(store) ? &store->in_use_bytes : &store->file_bytes);
}

static bool has_free(const struct store *store, int64_t bytes)
{
	return store->quota_bytes < 0 || bytes < store->quota_bytes - quota_used_bytes(store);
}

bool quota_has_margin(const struct store *store)
{
	return has_free(store, store->quota_bytes / MARGIN_SHARE);
}

static bool lacks_goal(const struct store *store, int64_t extra_bytes)
{
	int64_t free_bytes = store->quota_bytes - atomic_load(&store->in_use_bytes);

	return store->quota_bytes > 0 &&
	       free_bytes - extra_bytes <= store->quota_bytes / GOAL_SHARE &&
	       quota_is_managed(store);
}

bool quota_has_goal(const struct store *store)
{
	return !lacks_goal(store, 0);
}

/* Returns 0 if there is no current request. */
static int64_t requested_bytes(const struct store *store)
{
	int64_t until_ns = atomic_load(&store->quota.request_until_ns);

	return until_ns && clock_now_ns(store->config.clock) < until_ns
		       ? atomic_load(&store->quota.requested_bytes)
		       : 0;
}

bool quota_has_request(const struct store *store)
{
	int64_t bytes = requested_bytes(store);

	return bytes && lacks_goal(store, bytes);
}

bool store_is_short_of_quota(const struct store *store)
{
	return lacks_goal(store, requested_bytes(store));
}

bool quota_is_reclaiming(const struct store *store)
{
	return store_stored_alarms(store) == 1u << ALARM_NOSPACE &&
	       !atomic_load(&store->quota.is_alarm_manual) && quota_is_managed(store);
}

bool store_waits_for_pin(const struct store *store, int64_t revision, bool or_request)
{
	return revision < store_compacted(store) &&
	       (quota_is_reclaiming(store) || (or_request && quota_has_request(store)));
}

/* --- alarms ----------------------------------------------------------------------------------- */

static void alarm_done(struct op *op)
{
	free(op);
}

static void submit_alarm(struct store *store, enum alarm alarm)
{
	struct op *op = calloc(1, sizeof(*op));

	if (!op)
		return; /* it holds until a restart, which will find the cause again */
	op->kind = OP_ALARM_SET;
	op->in.alarm = alarm;
	op->on_done = alarm_done;
	if (store_submit(store, op))
		free(op);
}

/* Sets the alarm in memory.  The caller that sets it first asks the writer to store it. */
static void raise_quota_alarm(struct store *store)
{
	const unsigned bit = 1u << ALARM_NOSPACE;

	if (atomic_fetch_or(&store->alarms, bit) & bit)
		return;
	atomic_store(&store->quota.is_alarm_manual, false); /* A client's op may have failed. */
	obstacle_tell(store);
	submit_alarm(store, ALARM_NOSPACE);
}

/* The op changes nothing.  It wakes the writer, which then watches for free space. */
static void raise_disk_alarm(struct store *store)
{
	if (obstacle_note_full_disk(store))
		submit_alarm(store, ALARM_NONE);
}

/* The op changes nothing.  It wakes the writer, which then compacts. */
void store_request_room(struct store *store, int64_t bytes)
{
	bool had_request = quota_has_request(store);

	/* No compaction can make room for more than the quota. */
	if (bytes >= store->quota_bytes || store->config.quota.keeps_history ||
	    (had_request && bytes < requested_bytes(store)))
		return;
	atomic_store(&store->quota.requested_bytes, MAX(bytes, 1));
	atomic_store(&store->quota.request_until_ns,
		     clock_now_ns(store->config.clock) + REQUEST_NS);
	if (!had_request && quota_has_request(store))
		submit_alarm(store, ALARM_NONE);
}

static void note_refused(struct store *store, int64_t cost_bytes)
{
	if (quota_is_managed(store) && has_free(store, store->quota_bytes / ALARM_SHARE))
		store_request_room(store, cost_bytes);
	else
		raise_quota_alarm(store);
}

/* --- checks ----------------------------------------------------------------------------------- */

/* Asked anew before anybody is refused: the room was measured with the last write. */
static bool disk_has_room(const struct store *store, int64_t cost_bytes)
{
	return cost_bytes < atomic_load_explicit(&store->room_bytes, memory_order_relaxed) ||
	       cost_bytes < room_bytes(store, ROOM_FOR_CLIENTS);
}

bool store_has_room(const struct store *store)
{
	return room_bytes(store, ROOM_FOR_CLIENTS) > 0;
}

enum err store_room_check(struct store *store)
{
	if (room_bytes(store, ROOM_FOR_SITES) > 0)
		return ERR_OK;
	raise_disk_alarm(store);
	return ERR_NO_SPACE;
}

enum err store_quota_check(struct store *store, int64_t cost_bytes)
{
	int64_t file_bytes = atomic_load_explicit(&store->file_bytes, memory_order_relaxed);

	if (cost_bytes <= 0)
		return ERR_OK;
	/* The size of the file settles nearly all checks without a look at the index. */
	if (cost_bytes >= store->quota_bytes - file_bytes && !has_free(store, cost_bytes))
		note_refused(store, cost_bytes);
	else if (!disk_has_room(store, cost_bytes))
		raise_disk_alarm(store);
	else
		return ERR_OK;
	return ERR_NO_SPACE;
}
