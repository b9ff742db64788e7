/* SPDX-License-Identifier: Apache-2.0 */
/* volume_keeper.c - the keeper's thread, which writes what volume_plan.c decides. */
#include "sync/undo/volume_keeper.h"

#include "shim/base/list.h"
#include "shim/base/log.h"
#include "shim/base/slice.h"
#include "sync/undo/keeper_internal.h"
#include "sync/undo/volume_list.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/param.h>

#define TURN_MS 2000
#define SCAN_COST_SHARE 100	      /* Scans take about a hundredth of the time. */
#define SCAN_PAUSE_MS_MAX 10000 /* On a busy machine, a scan only seems to be costly. */
#define SAVE_MS (600 * MS_PER_SECOND) /* A crash prolongs the terms by at most this time. */
#define SAVES_PER_TERM_MIN 8

static int64_t monotonic_ms(const struct volume_keeper *keeper)
{
	return clock_now_ns(keeper->config.clock) / NS_PER_MS;
}

/* --- reading ---------------------------------------------------------------------------------- */

/* A key that cannot be read counts as absent, so that it does not stop the other volumes. */
static struct apply_row read_row(struct keeper_round *round, struct bytes key, struct arena *arena)
{
	struct apply_row row;
	enum err e = store_key_at_or_lost(round->reader, key, round->revision, arena, &row);

	round->work.failed |= e && e != ERR_DAMAGED;
	return e || !row.live || row.is_lost ? (struct apply_row){0} : row;
}

struct bytes keeper_read(struct keeper_round *round, struct bytes registry, struct bytes path)
{
	return read_row(round, WORKSPACE_JOIN(&round->work, registry, path), &round->work.arena)
		.kv.value;
}

void keeper_scan(struct keeper_round *round, struct bytes prefix, keeper_visit_fn *fn,
		 void *context)
{
	struct keys_op op = {bytes_of("", 1), bytes_of("", 1), .allows_lost = true,
			     .meta_after = INT64_MAX};
	struct store_keys *keys = NULL;
	struct keys_row row;
	int64_t revision;
	bool found = true;
	enum err e;

	if (prefix.size) {
		op.key = prefix;
		op.end = WORKSPACE_JOIN(&round->work, bytes_of(prefix.data, prefix.size - 1),
					BYTES_LITERAL("0"));
	}
	e = store_keys_open(round->reader, &op, &keys, &revision);
	while (!e && found && !round->work.failed) {
		e = store_keys_next(keys, &row, &found);
		if (!e && found && row.live)
			fn(round, row.key, context);
	}
	if (keys)
		store_keys_close(keys);
	round->work.failed |= e != ERR_OK;
}

static bool read_view(struct keeper_round *round, struct arena *arena, struct volume_view *view)
{
	const struct bytes parts[] = {BYTES_LITERAL(VOLUME_RECORD), view->key};
	struct apply_row row = read_row(round, view->key, arena);
	struct bytes name, record;

	view->value = row.kv.value;
	view->revision = row.visible_revision;
	if (!volume_registry(view->key, &view->registry) || !slice_join(arena, parts, 2, &name) ||
	    lifecycle_read(view->value, arena, &view->volume) ||
	    store_state_get(round->reader, name, arena, &view->has_record, &record))
		return false;
	view->record = volume_record_decode(view->has_record ? record : bytes_of(NULL, 0),
					    volume_binding(view->volume.claim.uid));
	return true;
}

static void add_view(struct keeper_round *round, struct bytes key, bool is_refused)
{
	struct workspace *work = &round->work;
	struct volume_view view = {.key = WORKSPACE_JOIN(work, key), .is_refused = is_refused};

	if (read_view(round, &work->arena, &view) &&
	    workspace_grow(work, &round->views, round->count, &round->capacity, sizeof(view)))
		round->views[round->count++] = view;
}

/* Most volumes are in ordinary use, and take no memory beyond this call. */
static void add_if_unusual(struct keeper_round *round, struct bytes key, bool exists)
{
	struct volume_view view = {.key = key};
	struct arena scratch;

	arena_init(&scratch, KEY_ARENA_BYTES);
	if (read_view(round, &scratch, &view) && (view.revision != 0) == exists &&
	    (view.has_record || view.volume.kept_until.size || view.volume.is_released))
		add_view(round, key, false);
	arena_fini(&scratch);
}

static void add_if_volume(struct keeper_round *round, struct bytes key, void *context)
{
	const struct volume_keeper_config *config = &round->keeper->config;
	struct bytes registry;

	(void)context;
	if (volume_registry(key, &registry) && config->has_controllers(config->context, key))
		add_if_unusual(round, key, true);
}

static bool add_if_orphan(void *round, struct bytes name, struct bytes value)
{
	(void)value;
	if (slice_skip(&name, VOLUME_RECORD))
		add_if_unusual(round, name, false);
	return true;
}

/* --- writing ---------------------------------------------------------------------------------- */

struct volume_write {
	const struct volume_keeper *keeper;
	const struct volume_view *view;
	struct volume_plan plan;
};

static enum err write_volume(struct apply *apply, void *context)
{
	const struct volume_write *write = context;
	const struct volume_keeper_config *config = &write->keeper->config;
	const struct volume_view *view = write->view;
	struct volume_record record;
	struct apply_row row;
	enum err e = config->may_write(config->context) ? apply_get_or_lost(apply, view->key, &row)
							: ERR_NOT_LEADER;

	if (!e)
		e = volume_record_get(apply, view->key, view->record.binding, &record);
	if (e)
		return e;
	if ((row.live ? row.visible_revision : 0) != view->revision ||
	    memcmp(&record, &view->record, sizeof(record)) != 0)
		return ERR_AGAIN;
	e = volume_record_put(apply, view->key, &write->plan.record);
	if (e || !write->plan.value.size)
		return e;
	return apply_client_put(
		apply,
		&(struct kv){.key = view->key, .value = write->plan.value, .lease = row.kv.lease});
}

static bool changes_nothing(const struct volume_view *view, const struct volume_plan *plan)
{
	if (plan->value.size)
		return false;
	if (!plan->record.marks && !plan->record.began)
		return !view->has_record;
	return !memcmp(&plan->record, &view->record, sizeof(plan->record));
}

/* Only freeing a volume lets Kubernetes delete its data. */
static bool is_harmless(struct keeper_round *round, struct bytes value)
{
	struct lifecycle volume;

	return lifecycle_read(value, &round->work.arena, &volume) || !volume.is_released ||
	       !slice_is(volume.reclaim_policy, "Delete") || volume_is_freed(&volume);
}

static void tend(struct keeper_round *round, const struct volume_view *view)
{
	struct volume_keeper *keeper = round->keeper;
	struct volume_write write = {keeper, view, volume_plan(round, view)};
	struct op op = {.kind = OP_APPLY, .in.apply = {write_volume, &write}};

	if (round->work.failed || atomic_load(&keeper->ticker.is_stopping) ||
	    changes_nothing(view, &write.plan))
		return;
	assert(is_harmless(round, write.plan.value));
	keeper->has_work = true;
	if (store_run(keeper->store, &op) || !write.plan.event)
		return;
	if (view->why_freed && !write.plan.record.began)
		log_warn(write.plan.event, LOG_BYTES("volume", view->volume.name),
			 LOG_STRING("cause", view->why_freed));
	else
		log_info(write.plan.event, LOG_BYTES("volume", view->volume.name));
}

/* --- a round ---------------------------------------------------------------------------------- */

static void publish(struct keeper_round *round)
{
	struct volume_keeper *keeper = round->keeper;
	json_t *listed = json_array();

	for (size_t i = 0; i < round->count; i++)
		volume_list_add(listed, NULL, round->views[i].value);
	pthread_mutex_lock(&keeper->lock);
	json_decref(keeper->listed);
	keeper->listed = listed;
	pthread_mutex_unlock(&keeper->lock);
}

static void scan_volumes(struct keeper_round *round, bool leads)
{
	struct volume_keeper *keeper = round->keeper;
	bool has_term = false;

	keeper_scan(round, bytes_of(NULL, 0), add_if_volume, NULL);
	round->work.failed |=
		store_state_scan(round->reader, BYTES_LITERAL(VOLUME_RECORD),
				 BYTES_LITERAL(VOLUME_RECORDS_END), add_if_orphan, round) != ERR_OK;
	keeper->has_work = round->work.failed;
	keeper->scanned_head = round->revision;
	for (size_t i = 0; i < round->count; i++) {
		const struct volume_view *view = &round->views[i];

		keeper->has_work |= view->has_record || view->volume.kept_until.size;
		has_term |= view->record.began != 0;
		round->saves_time |=
			view->record.began &&
			keeper->unsaved_ms >=
				MIN(SAVE_MS, (int64_t)view->record.left_ms / SAVES_PER_TERM_MIN);
	}
	if (round->work.failed)
		return;
	if (!has_term)
		keeper->unsaved_ms = 0;
	publish(round);
	volume_pressure_judge(round, leads);
	keeper->scan_due_ms =
		round->now_ms +
		MIN(SCAN_COST_SHARE * (monotonic_ms(keeper) - round->now_ms), SCAN_PAUSE_MS_MAX);
}

/* The release may have been refused because of a write that this round does not see yet.  The
 * write of the volume then fails, and the client's next attempt is refused again. */
static void add_refused(struct keeper_round *round, json_t *refused)
{
	const char *key;
	size_t size;
	json_t *value;

	json_object_keylen_foreach(refused, key, size, value)
		add_view(round, bytes_of(key, size), true);
}

static void run_round(struct volume_keeper *keeper, json_t *refused, bool leads)
{
	const struct clock *clock = keeper->config.clock;
	struct keeper_round round = {.keeper = keeper,
				     .revision = store_head(keeper->store),
				     .now_ms = keeper->turned_ms,
				     .wall_ms = clock->wall_ms(clock->context)};

	if (store_reader_new(keeper->store, &round.reader))
		return;
	workspace_init(&round.work);
	if (refused)
		add_refused(&round, refused);
	else
		scan_volumes(&round, leads);
	for (size_t i = 0; leads && i < round.count; i++)
		tend(&round, &round.views[i]);
	/* A record that could not be written gets more time, but never less. */
	if (round.saves_time)
		keeper->unsaved_ms = 0;
	workspace_fini(&round.work);
	store_reader_free(round.reader);
}

void volume_keeper_turn(struct volume_keeper *keeper, struct store *store)
{
	int64_t now_ms = monotonic_ms(keeper);
	bool leads = keeper->config.may_write(keeper->config.context);
	json_t *refused;

	keeper->store = store;
	keeper->unsaved_ms = leads && keeper->was_leading && keeper->has_work
				     ? keeper->unsaved_ms + now_ms - keeper->turned_ms
				     : 0;
	keeper->has_work |= leads != keeper->was_leading;
	keeper->was_leading = leads;
	keeper->turned_ms = now_ms;
	pthread_mutex_lock(&keeper->lock);
	refused = json_object_size(keeper->refused) ? json_copy(keeper->refused) : NULL;
	json_object_clear(keeper->refused);
	pthread_mutex_unlock(&keeper->lock);
	if (refused)
		run_round(keeper, refused, leads);
	if (now_ms >= keeper->scan_due_ms &&
	    (keeper->has_work || keeper->scanned_head != store_head(store)))
		run_round(keeper, NULL, leads);
	json_decref(refused);
}

/* --- life ------------------------------------------------------------------------------------- */

static void tick(struct ticker *ticker)
{
	struct volume_keeper *keeper = container_of(ticker, struct volume_keeper, ticker);

	volume_keeper_turn(keeper, keeper->store);
}

enum err volume_keeper_new(const struct volume_keeper_config *config,
			   struct volume_keeper **ret_keeper)
{
	struct volume_keeper *keeper = calloc(1, sizeof(*keeper));

	if (!keeper || !(keeper->refused = json_object())) {
		free(keeper);
		return fault(ERR_NOMEM, "the keeper of volumes");
	}
	keeper->config = *config;
	keeper->ticker =
		(struct ticker){.name = "kedge-volumes", .tick = tick, .period_ms = TURN_MS};
	pthread_mutex_init(&keeper->lock, NULL);
	*ret_keeper = keeper;
	return ERR_OK;
}

enum err volume_keeper_start(struct volume_keeper *keeper, struct store *store)
{
	enum err e;

	if (!keeper || keeper->config.is_idle)
		return ERR_OK;
	keeper->store = store;
	pthread_mutex_lock(&keeper->lock);
	e = ticker_start(&keeper->ticker);
	keeper->is_running = !e;
	pthread_mutex_unlock(&keeper->lock);
	return e;
}

void volume_keeper_halt(struct volume_keeper *keeper)
{
	if (!keeper)
		return;
	atomic_store(&keeper->ticker.is_stopping, true);
	pthread_mutex_lock(&keeper->lock);
	keeper->is_running = false;
	pthread_mutex_unlock(&keeper->lock);
}

void volume_keeper_stop(struct volume_keeper *keeper)
{
	assert(!keeper || !keeper->is_running); /* The writer no longer wakes the ticker. */
	if (keeper)
		ticker_stop(&keeper->ticker);
}

void volume_keeper_free(struct volume_keeper *keeper)
{
	if (!keeper)
		return;
	json_decref(keeper->refused);
	json_decref(keeper->listed);
	volume_pressure_fini(&keeper->pressure);
	pthread_mutex_destroy(&keeper->lock);
	free(keeper);
}

uint64_t volume_keeper_wish(struct volume_keeper *keeper)
{
	return atomic_load(&keeper->wish);
}

void volume_keeper_set_peer_wish(struct volume_keeper *keeper, uint64_t wish)
{
	atomic_store(&keeper->peer_wish, wish);
}

json_t *volume_keeper_list(struct volume_keeper *keeper)
{
	json_t *listed;

	if (!keeper)
		return json_array();
	pthread_mutex_lock(&keeper->lock);
	listed = keeper->listed ? json_deep_copy(keeper->listed) : json_array();
	pthread_mutex_unlock(&keeper->lock);
	return listed;
}
