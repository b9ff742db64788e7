/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/trial/trials.h"

#include "shim/base/grow.h"
#include "shim/base/utf8.h"
#include "sync/core/engine/gate/gate.h"
#include "sync/core/engine/gate/held_index.h"
#include "sync/core/engine/key_report.h"
#include "sync/core/engine/trial/trial.h"
#include "sync/core/engine/trial/trial_hold.h"

#include <assert.h>
#include <http_parser.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#define BATCH_TRIALS_MAX 64
#define BATCH_BYTES MIB /* A batch ends with the trial whose requests reach this size. */
#define BATCH_MS 500	/* A batch ends with the first answer after this time. */
#define PAUSE_MS_MIN 500
#define FAILURE_PAUSE_MS_MAX 8000
#define PAUSE_MS_PER_CHANGE 50 /* This limits the load that many pending changes cause. */
#define WHY_SLOW                                                                                   \
	BYTES_LITERAL("kedge tries the change later, because the site's API server or its "        \
		      "webhooks answer slowly")

/* Each rank has batches of its own.  Pods thus meet the webhooks that were held with them. */
enum trial_rank { TRIAL_RANK_CONTAINER, TRIAL_RANK_OTHER, TRIAL_RANK_WEBHOOK, TRIAL_RANK_POD };

struct trial_item {
	struct bytes key;
	int64_t revision;
	enum trial_rank rank;
	bool has_failed;
};

struct trial_batch {
	struct arena arena;
	struct trial_queue *queue; /* The batch begins with its next item. */
	struct trial trials[BATCH_TRIALS_MAX];
	struct bytes notices[BATCH_TRIALS_MAX]; /* set by the writer; see trial_record() */
	size_t count;
	size_t next; /* the trial that is under way */
	bool has_pass;
	int64_t began_ms, sent_ms;
};

bool trials_apply(const struct engine *engine)
{
	return !engine->config.ledger.is_hub && engine->config.host.api_state;
}

static bool is_api_ready(const struct engine *engine)
{
	const char *why;

	return engine->config.host.api_state(engine->config.host.context, &why) == API_READY;
}

/* --- queues ----------------------------------------------------------------------------------- */

struct queue_filling {
	const struct scope *scope;
	struct trial_queue *queue;
	bool wants_untried;
	bool lacks_memory;
};

static enum trial_rank rank_of(const struct scope *scope, struct bytes key, struct bytes why)
{
	const struct bytes resource = scope_key(scope, key).resource;

	if (slice_is(resource, "namespaces") ||
	    slice_is(resource, "apiextensions.k8s.io/customresourcedefinitions"))
		return TRIAL_RANK_CONTAINER;
	if (webhooks_are_in(resource) && trial_is_return(why)) /* It has no order of arrival. */
		return TRIAL_RANK_WEBHOOK;
	return slice_is(resource, "pods") ? TRIAL_RANK_POD : TRIAL_RANK_OTHER;
}

static bool add_item(void *context, struct bytes key, struct bytes record)
{
	struct queue_filling *filling = context;
	struct trial_queue *queue = filling->queue;
	struct held_record held;

	if (!held_record_decode(record, &held) || !trial_is_reason(held.why) ||
	    trial_is_untried(held.why) != filling->wants_untried)
		return true;
	filling->lacks_memory = (queue->count == queue->capacity &&
				 !grow_in_arena(&queue->arena, &queue->items, &queue->capacity,
						BATCH_TRIALS_MAX, sizeof(*queue->items))) ||
				!arena_copy(&queue->arena, key, &key);
	if (!filling->lacks_memory)
		queue->items[queue->count++] = (struct trial_item){
			key, held.revision, .rank = rank_of(filling->scope, key, held.why)};
	return !filling->lacks_memory;
}

static int compare_items(const void *left, const void *right)
{
	const struct trial_item *a = left, *b = right;

	if (a->rank != b->rank)
		return a->rank < b->rank ? -1 : 1;
	if (a->revision != b->revision)
		return a->revision < b->revision ? -1 : 1;
	return bytes_compare(a->key, b->key);
}

static void clear_queue(struct trial_queue *queue)
{
	arena_fini(&queue->arena);
	*queue = (struct trial_queue){0};
}

static enum err fill_queue(struct engine *engine, struct trial_queue *queue)
{
	struct trials *trials = &engine->trials;
	struct queue_filling filling = {engine->stamper->scope, queue,
					.wants_untried = queue == &trials->untried};
	enum err e;

	arena_init(&queue->arena, HELD_INDEX_BYTES_MAX);
	e = engine_records(&engine->reader, RECORD_HELD, bytes_of(NULL, 0), add_item, &filling);
	if (e || filling.lacks_memory) {
		clear_queue(queue);
		return e ? e : fault(ERR_NOMEM, "the changes that wait for a trial");
	}
	if (queue->count)
		qsort(queue->items, queue->count, sizeof(*queue->items), compare_items);
	if (filling.wants_untried) {
		atomic_store(&trials->has_untried, queue->count > 0);
	} else {
		trials->has_pending = queue->count > 0;
		trials->slow_coverage = queue->count ? trials->slow_coverage : 0;
		trials->has_failure = false;
	}
	return ERR_OK;
}

static void pause_sweeps(struct engine *engine, size_t changes)
{
	struct trials *trials = &engine->trials;

	trials->pause_ms = MIN(MAX(2 * trials->pause_ms, PAUSE_MS_MIN),
			       trials->has_failure ? FAILURE_PAUSE_MS_MAX : TRIALS_PAUSE_MS_MAX);
	trials->sweep_ms = engine_now(engine) + trials->pause_ms;
	trials->rest_ms =
		MAX(trials->rest_ms, engine_now(engine) + (int64_t)changes * PAUSE_MS_PER_CHANGE);
}

/* Removes the first `count` trials of the batch from their queue. */
static void end_batch(struct engine *engine, size_t count)
{
	struct trials *trials = &engine->trials;
	struct trial_queue *queue = trials->batch->queue;

	queue->next += count;
	assert(queue->next <= queue->count);
	if (queue->next == queue->count && queue == &trials->pending)
		pause_sweeps(engine, queue->count);
	if (queue->next == queue->count)
		clear_queue(queue);
	arena_fini(&trials->batch->arena);
	free(trials->batch);
	trials->batch = NULL;
	trials->has_turn = false;
}

/* The store or the API server cannot serve the batch now. */
static void postpone_batch(struct engine *engine, size_t count)
{
	engine->trials.due_ms = engine_now(engine) + TRIALS_SETTLE_MS;
	end_batch(engine, count);
}

/* --- the job that applies the verdicts -------------------------------------------------------- */

static enum err run_verdicts(struct job *job, struct space_apply *apply)
{
	struct trial_batch *batch = job->engine->trials.batch;
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < batch->count; i++) {
		struct open_key open;

		batch->notices[i] = bytes_of(NULL, 0);
		if (batch->trials[i].verdict == TRIAL_NOTHING)
			continue;
		e = key_open(job->engine->stamper, apply, batch->trials[i].key, &open);
		if (!e)
			e = trial_record(job, &open, &batch->trials[i], &batch->notices[i]);
		key_close(&open);
	}
	return e;
}

/* AGAIN: no record changes, and the job ends without a commit. */
static enum err prepare_verdicts(struct job *job)
{
	struct engine *engine = job->engine;
	struct trial_batch *batch = engine->trials.batch;
	bool has_news = false;
	enum err e = held_index_load(engine);

	for (size_t i = 0; !e && i < batch->count; i++) {
		struct trial *trial = &batch->trials[i];
		struct held_record held;

		assert(trial->verdict != TRIAL_OPEN);
		if (trial->verdict != TRIAL_NOTHING)
			e = trial_confirm(engine, trial);
		if (!e)
			e = held_record_read(&engine->reader, trial->key, &job->arena, &held);
		has_news |= !e && trial_is_news(trial, held.why);
	}
	return e || has_news ? e : ERR_AGAIN;
}

static void tell(struct engine *engine, struct bytes key, struct bytes notice)
{
	char text[ENGINE_WHY_BYTES];

	snprintf(text, sizeof(text), "%.*s", (int)utf8_fit(notice, sizeof(text) - 1),
		 (const char *)notice.data);
	engine_notice(engine, trial_is_reason(notice) ? NOTICE_HELD : NOTICE_ADMITTED, NULL, key,
		      text);
}

/* Whatever has passed may be what a pending change lacks, so the next sweep follows soon. */
static void verdicts_done(struct job *job, enum err e)
{
	struct engine *engine = job->engine;
	struct trials *trials = &engine->trials;
	const struct trial_batch *batch = trials->batch;

	if (e == ERR_AGAIN && batch->queue == &trials->pending) {
		end_batch(engine, batch->count);
		return;
	}
	if (e) {
		postpone_batch(engine, batch->count);
		return;
	}
	for (size_t i = 0; i < batch->count; i++) {
		trials->has_pending |= trial_is_reason(batch->notices[i]);
		if (batch->notices[i].size)
			tell(engine, batch->trials[i].key, batch->notices[i]);
	}
	if (batch->queue == &trials->untried || batch->has_pass) {
		trials->pause_ms = 0;
		trials->sweep_ms = MIN(trials->sweep_ms, engine_now(engine) + PAUSE_MS_MIN);
	}
	end_batch(engine, batch->count);
}

/* --- requests --------------------------------------------------------------------------------- */

static void add_job(struct engine *engine, const struct job_steps *steps)
{
	struct job *job = job_new(engine, steps, sizeof(*job));

	if (job)
		job_add(job);
}

/* Ends the batch before the trial that is under way. */
static void apply_verdicts(struct engine *engine)
{
	static const struct job_steps steps = {
		.prepare = prepare_verdicts, .run = run_verdicts, .done = verdicts_done};
	struct trial_batch *batch = engine->trials.batch;

	batch->count = batch->next;
	add_job(engine, &steps);
}

/* After a slow answer, the untried changes for the same webhooks are left to the sweeps. */
static void send_next(struct engine *engine)
{
	struct trials *trials = &engine->trials;
	struct trial_batch *batch = trials->batch;

	for (; batch->next < batch->count; batch->next++) {
		struct trial *trial = &batch->trials[batch->next];

		if (trial->verdict == TRIAL_OPEN && batch->queue == &trials->untried &&
		    trials->slow_coverage && trial->coverage == trials->slow_coverage) {
			trial->verdict = TRIAL_FAILED;
			trial->why = WHY_SLOW;
		}
		batch->has_pass |= trial->verdict == TRIAL_PASSED;
		trials->has_failure |= trial->verdict == TRIAL_FAILED;
		if (trial->verdict != TRIAL_OPEN)
			continue;
		if (!is_api_ready(engine) || (batch->next && !trial->answered &&
					      engine_now(engine) - batch->began_ms > BATCH_MS))
			break;
		batch->sent_ms = engine_now(engine);
		engine->config.host.call_api(engine->config.host.context,
					     &trial->requests.list[trial->answered]);
		return;
	}
	apply_verdicts(engine);
}

/* An untried change that fails gets a second try before it is pending, if the cause may be a write
 * to the object, or an earlier change of the batch, which is not effective yet. */
static bool deserves_second_try(struct trials *trials, unsigned status)
{
	struct trial_batch *batch = trials->batch;
	struct trial_item *item = &batch->queue->items[batch->queue->next + batch->next];

	if (batch->queue != &trials->untried || item->has_failed ||
	    batch->trials[batch->next].verdict == TRIAL_PASSED ||
	    batch->trials[batch->next].verdict == TRIAL_OPEN)
		return false;
	item->has_failed = true;
	return batch->has_pass || status == HTTP_STATUS_CONFLICT;
}

void trials_answered(struct engine *engine, unsigned status, struct bytes body)
{
	struct trials *trials = &engine->trials;
	struct trial_batch *batch = trials->batch;
	struct trial *trial = &batch->trials[batch->next];
	bool is_slow = engine_now(engine) - batch->sent_ms >= TRIALS_SLOW_MS;

	if (!trial_take_answer(trial, status, body, &batch->arena)) {
		engine_die(engine, fault(ERR_NOMEM, "the answer of an API server"));
		return;
	}
	if (is_slow && trial->verdict != TRIAL_OPEN)
		trials->slow_coverage = trial->coverage;
	else if (!is_slow && trials->slow_coverage == trial->coverage)
		trials->slow_coverage = 0;
	if (is_slow && trial->verdict == TRIAL_FAILED)
		trials->rest_ms = engine_now(engine) + FAILURE_PAUSE_MS_MAX;
	if (!is_slow && deserves_second_try(trials, status))
		apply_verdicts(engine);
	else
		send_next(engine);
}

/* --- the job that plans a batch --------------------------------------------------------------- */

/* An API server that has not seen a new webhook or label yet would accept anything.  A batch waits
 * only once, because the context may never stop changing.  BUSY: it has to wait. */
static enum err check_context(struct engine *engine)
{
	struct trials *trials = &engine->trials;
	uint64_t context;
	enum err e = webhooks_context(engine, &trials->webhooks, &context);

	trials->has_waited = !e && context != trials->context && !trials->has_waited;
	if (!trials->has_waited)
		return e;
	trials->context = context;
	return ERR_BUSY;
}

/* Returns AGAIN, because the job writes nothing. */
static enum err prepare_batch(struct job *job)
{
	struct engine *engine = job->engine;
	struct trial_batch *batch = engine->trials.batch;
	struct trial_queue *queue = batch->queue;
	enum err e = webhooks_load(engine, &engine->trials.webhooks);
	size_t bytes = 0;

	if (!e && !queue->count)
		e = fill_queue(engine, queue);
	while (!e && batch->count < MIN(BATCH_TRIALS_MAX, queue->count - queue->next) &&
	       bytes < BATCH_BYTES &&
	       queue->items[queue->next + batch->count].rank == queue->items[queue->next].rank) {
		struct trial *trial = &batch->trials[batch->count];

		trial->key = queue->items[queue->next + batch->count++].key;
		e = trial_plan(engine, &batch->arena, trial);
		bytes += trial->requests.list[0].body.size;
	}
	if (!e && bytes)
		e = check_context(engine);
	return e ? e : ERR_AGAIN;
}

static void batch_planned(struct job *job, enum err e)
{
	struct engine *engine = job->engine;
	struct trial_batch *batch = engine->trials.batch;

	batch->began_ms = engine_now(engine);
	if (e != ERR_AGAIN)
		postpone_batch(engine, e == ERR_BUSY ? 0 : batch->count);
	else if (!batch->count)
		end_batch(engine, 0);
	else
		send_next(engine);
}

/* --- the trials ------------------------------------------------------------------------------- */

void trials_note_record(struct trials *trials, struct bytes why)
{
	if (trial_is_untried(why))
		atomic_store(&trials->has_untried, true);
	else if (trial_is_reason(why))
		trials->has_pending = true;
}

static bool is_due(const struct engine *engine)
{
	const struct trials *trials = &engine->trials;

	if (!atomic_load(&trials->has_untried) &&
	    (!trials->has_pending || engine_now(engine) < MAX(trials->sweep_ms, trials->rest_ms)))
		return false;
	return engine_now(engine) >= trials->due_ms && trials_apply(engine) &&
	       engine_is_ready(engine) && !engine->recovery.may_lack_holds;
}

bool trials_claim_api(const struct engine *engine)
{
	return engine->trials.batch || (engine->trials.has_turn && is_due(engine));
}

void trials_pump(struct engine *engine)
{
	static const struct job_steps steps = {.prepare = prepare_batch, .done = batch_planned};
	struct trials *trials = &engine->trials;

	trials->has_turn |= engine->combiner.attempt != NULL;
	while (!trials->batch && !engine->combiner.attempt && is_due(engine)) {
		trials->batch = calloc(1, sizeof(*trials->batch));
		if (!trials->batch) {
			engine_die(engine, fault(ERR_NOMEM, "a batch of trials"));
			return;
		}
		arena_init(&trials->batch->arena, KEY_ARENA_BYTES);
		trials->batch->queue =
			atomic_load(&trials->has_untried) ? &trials->untried : &trials->pending;
		add_job(engine, &steps);
	}
}

void trials_fini(struct trials *trials)
{
	if (trials->batch)
		arena_fini(&trials->batch->arena);
	free(trials->batch);
	clear_queue(&trials->untried);
	clear_queue(&trials->pending);
	webhooks_fini(&trials->webhooks);
}
