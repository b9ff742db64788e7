/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/review/review_deleted.h"

#include "shim/base/grow.h"
#include "shim/base/slice.h"
#include "sync/core/codec/lifecycle.h"
#include "sync/core/engine/internal.h"
#include "sync/core/ledger/eviction.h"
#include "sync/core/rules/local_rules.h"

#include <stdlib.h>
#include <sys/param.h>

#define DROPS_MAX 4096	  /* in one commit */
#define UNTOUCHED_SHARE 4 /* of the store's capacity, which is at least a hub's reserve */
#define FREE_SHARE 8	  /* of the other free space, for one site or twin */
#define EXPIRY_STEPS 128  /* scans for expired entries during one term */
#define CLOCK_JUMP_SHARE 8 /* of the term */
#define IDLE_MEASURE_MS 10000

struct drop_job {
	struct job job;
	const struct deleted_entry *entries;
	size_t count;
	decided_fn *fn; /* NULL for a review, and after the call */
	void *context;
};

static enum err run_drop(struct job *base, struct space_apply *apply)
{
	const struct drop_job *job = container_of(base, struct drop_job, job);
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < job->count; i++)
		e = space_delete_state(
			apply, record_deleted(job->entries[i].revision, job->entries[i].key));
	return e;
}

static void answer(struct job *base, enum err e)
{
	struct drop_job *job = container_of(base, struct drop_job, job);
	decided_fn *fn = job->fn;

	job->fn = NULL;
	if (fn)
		fn(job->context, e);
}

static void drop_done(struct job *base, enum err e)
{
	const struct drop_job *job = container_of(base, struct drop_job, job);

	if (e || job->fn || job->count == DROPS_MAX)
		base->engine->review.deleted.is_counted = false;
	answer(base, e);
}

static void drop_fini(struct job *base)
{
	answer(base, ERR_STOPPED);
}

static const struct job_steps drop_steps = {.run = run_drop, .done = drop_done, .fini = drop_fini};

enum err engine_forget_deleted(struct engine *engine, const struct deleted_entry *entries,
			       size_t count, decided_fn *fn, void *context)
{
	struct drop_job *job;

	if (engine_is_over(engine) || !engine_is_ready(engine))
		return engine_is_over(engine) ? ERR_STOPPED : ERR_BUSY;
	job = job_new(engine, &drop_steps, sizeof(*job));
	if (!job)
		return ERR_NOMEM;
	job->entries = entries;
	job->count = count;
	job->fn = fn;
	job->context = context;
	job_add(&job->job);
	return ERR_OK;
}

/* --- choosing --------------------------------------------------------------------------------- */

struct census {
	struct engine *engine;
	struct arena *arena;
	struct bytes site_rules;
	int64_t wall_ms;
	int64_t expired_ms; /* Entries from before this time have expired. */
	struct deleted_entry *entries;
	struct eviction_item *items;
	size_t count, capacity, item_capacity;
	int64_t bytes;
	enum err e;
};

/* A volume's term counts only running time, so it can outlast that of its claim. */
static bool has_released_volume(struct census *census, const struct deleted_entry *entry)
{
	struct engine *engine = census->engine;
	struct bytes parts[] = {rules_registry(engine->config.ledger.rules),
				BYTES_LITERAL("persistentvolumes/"),
				{0}},
		     key;
	struct lifecycle claim, volume = {0};
	struct apply_row row;
	struct arena arena;
	bool has;

	arena_init(&arena, KEY_ARENA_BYTES);
	has = !lifecycle_read(entry->value, &arena, &claim) && (parts[2] = claim.volume).size &&
	      slice_join(&arena, parts, 3, &key) &&
	      !space_key_at(&engine->reader, key, store_settled(engine->store), &arena, &row) &&
	      row.live && !lifecycle_read(row.kv.value, &arena, &volume) &&
	      volume.kept_until.size && bytes_equal(volume.claim.uid, claim.uid);
	arena_fini(&arena);
	return has;
}

static bool count_entry(void *context, const struct deleted_entry *entry)
{
	struct census *census = context;
	const struct stamper *stamper = census->engine->stamper;
	const struct rules_key key = scope_key(stamper->scope, entry->key);
	struct eviction_item item = {
		.group = value_digest(bytes_of(entry->key.data, entry->key.size - key.name.size)),
		.bytes = (size_t)deleted_entry_bytes(entry),
		.is_dropped =
			!deleted_is_allowed(&stamper->config, stamper->scope, census->site_rules,
					    entry->key) ||
			(entry->at_ms < census->expired_ms && !has_released_volume(census, entry)),
	};
	struct deleted_entry copy = {entry->revision, .at_ms = entry->at_ms};

	if ((census->count == census->capacity &&
	     (!grow_on_heap(&census->entries, &census->capacity, 64, sizeof(copy)) ||
	      !grow_on_heap(&census->items, &census->item_capacity, 64, sizeof(item)))) ||
	    !arena_copy(census->arena, entry->key, &copy.key)) {
		census->e = fault(ERR_NOMEM, "the list of deleted objects");
		return false;
	}
	census->entries[census->count] = copy;
	census->items[census->count++] = item;
	census->bytes += item.is_dropped ? 0 : (int64_t)item.bytes;
	return true;
}

/* Fills the job, and takes what stays as the new usage.  What was noted meanwhile stays counted. */
static enum err choose_drops(struct census *census, struct drop_job *job, int64_t share)
{
	struct engine *engine = census->engine;
	struct deleted_review *review = &engine->review.deleted;
	int64_t counted = atomic_load(&engine->stamper->deleted.bytes), left = 0;
	struct deleted_entry *drops;
	enum err e = record_get(&engine->reader, record_named(LOCAL_RULES_RECORD), census->arena,
				&census->site_rules);

	if (!e)
		e = deleted_scan(&engine->reader, count_entry, census);
	if (!e && !census->e && census->bytes > share) {
		engine_notice(engine, NOTICE_DELETED_DROPPED, NULL, bytes_of(NULL, 0), "");
		e = eviction_choose(census->items, census->count, (size_t)(share / 8 * 7));
	}
	drops = arena_calloc(census->arena, MIN(census->count, DROPS_MAX) + 1, sizeof(*drops));
	if (e || census->e || !drops)
		return e ? e : census->e ? census->e : fault(ERR_NOMEM, "the objects to drop");
	review->oldest_ms = census->wall_ms;
	for (size_t i = 0; i < census->count; i++) {
		if (census->items[i].is_dropped && job->count < DROPS_MAX) {
			drops[job->count++] = census->entries[i];
			continue;
		}
		left += (int64_t)census->items[i].bytes;
		review->oldest_ms = MIN(review->oldest_ms, census->entries[i].at_ms);
	}
	job->entries = drops;
	atomic_fetch_sub(&engine->stamper->deleted.bytes, counted - left);
	return ERR_OK;
}

/* --- when ------------------------------------------------------------------------------------- */

/* The share shrinks with the free space, so all twins of a hub together leave its reserve free. */
static void measure_space(struct engine *engine)
{
	const struct engine_host *host = &engine->config.host;
	struct deleted_usage *usage = &engine->stamper->deleted;
	struct headroom room;
	int64_t spare;

	if (!atomic_load(&usage->bytes) && engine_now(engine) < engine->review.deleted.space_due_ms)
		return;
	engine->review.deleted.space_due_ms = engine_now(engine) + IDLE_MEASURE_MS;
	if (!host->headroom)
		room = store_headroom(engine->store);
	else if (!host->headroom(host->context, &room))
		return;
	spare = MAX(room.free_bytes - headroom_capacity_bytes(&room) / UNTOUCHED_SHARE, 0);
	atomic_store(&usage->shortage_bytes,
		     MAX((int64_t)DELETED_BYTES_MAX - spare / FREE_SHARE, 0));
}

/* After a start, the clock gets some time to be corrected.  After a jump forward, the ages of the
 * entries are unknown, and only a whole term of running time proves that they have expired. */
static bool may_expire(struct engine *engine, int64_t wall_ms)
{
	struct deleted_review *review = &engine->review.deleted;
	int64_t term_ms = engine->config.ledger.keep_deleted_ms, now_ms = engine_now(engine);

	if (!review->offset_ms)
		review->expiry_due_ms = now_ms + term_ms / EXPIRY_STEPS;
	else if (wall_ms - now_ms - review->offset_ms > term_ms / CLOCK_JUMP_SHARE)
		review->expiry_due_ms = now_ms + term_ms;
	review->offset_ms = wall_ms - now_ms;
	/* If the wall clock has moved backward, a new entry can be older than the known oldest. */
	review->oldest_ms = MIN(review->oldest_ms, wall_ms);
	return now_ms >= review->expiry_due_ms && review->oldest_ms < wall_ms - term_ms;
}

bool review_deleted(struct engine *engine)
{
	struct deleted_review *review = &engine->review.deleted;
	struct deleted_usage *usage = &engine->stamper->deleted;
	int64_t term_ms = engine->config.ledger.keep_deleted_ms, bytes = atomic_load(&usage->bytes);
	int64_t wall_ms = term_ms ? ledger_wall_ms(&engine->config.ledger) : 0;
	uint64_t scope_changes = atomic_load(&engine->stamper->scope_changes);
	bool expires = may_expire(engine, wall_ms) && bytes;
	struct census census = {engine, .wall_ms = wall_ms,
				.expired_ms = expires ? wall_ms - term_ms : 0};
	struct drop_job *job;
	enum err e;

	if (term_ms)
		measure_space(engine);
	if (review->is_counted && review->scope_changes == scope_changes && !expires &&
	    bytes <= deleted_share_bytes(usage))
		return false;
	job = job_new(engine, &drop_steps, sizeof(*job));
	if (!job)
		return true;
	census.arena = &job->job.arena;
	e = choose_drops(&census, job, deleted_share_bytes(usage));
	free(census.entries);
	free(census.items);
	review->is_counted = true;
	review->scope_changes = scope_changes;
	if (expires && job->count < DROPS_MAX)
		review->expiry_due_ms = engine_now(engine) + term_ms / EXPIRY_STEPS;
	if (e) {
		job_fail(&job->job, e);
	} else if (job->count) {
		job_add(&job->job);
	} else {
		job_free(&job->job);
		return false;
	}
	return true;
}
