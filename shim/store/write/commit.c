/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/write/commit.h"

#include "shim/store/db/room.h"
#include "shim/store/live_sum.h"
#include "shim/store/write/cut.h"
#include "shim/store/write/op_prefetch.h"
#include "shim/store/write/writer.h"

#include <assert.h>

#define SLOW_COMMIT_NS (100 * NS_PER_MS)

/* --- ends ------------------------------------------------------------------------------------ */

static void end(struct writer *writer, enum err e)
{
	struct inbox_node *ops = writer->commit.ops;

	deferred_drop_staged(writer->store->light);
	writer->commit = (struct commit){.stage = COMMIT_NONE};
	answers_all(&writer->answers, ops, e);
}

/* Nobody can say what is where: a restart finds out. */
static void end_broken(struct writer *writer, const char *message, enum err e)
{
	conn_rows_forget(&writer->conn); /* their bytes go with the ops */
	obstacle_stop(writer->store, message, e);
	end(writer, ERR_STOPPED);
}

/* Nothing of it came to the disk. */
static void end_taken_back(struct writer *writer, enum err e)
{
	enum err undo = batch_abort(&writer->batch);

	count_up(&writer->store->counters.commits_failed, 1);
	deferred_postpone(writer->store->light, clock_now_ns(writer->store->config.clock));
	if (undo)
		end_broken(writer, FAILED_WRITE, undo);
	else
		end(writer, e);
}

/* What is on the disk stays there, so this need not wait for those who have to agree. */
static void keep_values(struct writer *writer)
{
	if (!writer->commit.has_kept)
		writer_keep_values(writer);
	writer->commit.has_kept = true;
}

/* The last commit writes only deferred rows, to which the others have agreed before. */
static const struct store_consent *consent_of(const struct writer *writer)
{
	static const struct store_consent nobody;
	const struct store *store = writer->store;

	return store->light && store->light->is_ending ? &nobody : &store->config.consent;
}

static void settle(struct writer *writer)
{
	struct deferred *light = writer->store->light;
	const struct batch *batch = &writer->batch;

	if (!light || writer->commit.group.is_deferred)
		return;
	deferred_settle(light, batch->head);
	/* A follower publishes a group without revisions before the leader has committed it. */
	if (batch->head > store_head(writer->store) && !batch->replays_deferred)
		atomic_store(&light->required, batch->head);
}

static void end_published(struct writer *writer)
{
	settle(writer);
	keep_values(writer);
	writer_publish(writer);
	writer->has_published = consent_of(writer)->after_publish;
	end(writer, ERR_OK);
}

/* --- the two questions ----------------------------------------------------------------------- */

/* Commits the buffer and ends the reservation, while a group is still open.  The others have not
 * agreed to a group before its COMMIT, so that one is taken back.  After it, they may have
 * acknowledged the group, so it is kept, but not published. */
static enum err flush_at_stop(struct writer *writer)
{
	struct deferred *light = writer->store->light;
	struct batch *batch = &writer->batch;
	bool is_stored = writer->commit.stage == COMMIT_ASKS_AFTER && !writer->commit.outcome;
	bool has_committed_buffer = is_stored && !writer->commit.group.is_deferred;
	enum err e = is_stored ? ERR_OK : batch_abort(batch);

	if (!e)
		e = conn_do(&writer->conn, STMT_BEGIN);
	if (!e && !has_committed_buffer)
		e = deferred_insert(light, &writer->conn);
	if (!e && !has_committed_buffer)
		e = batch_mark_group(batch);
	if (!e)
		e = deferred_reserve(light, batch, false);
	return e ? e : conn_commit(&writer->conn);
}

/* A store that stops waits for nobody. */
static enum err patient(struct writer *writer, enum err answer)
{
	enum err e;

	if (answer != ERR_AGAIN || !inbox_is_closed(&writer->store->inbox))
		return answer;
	e = writer->store->light ? flush_at_stop(writer) : ERR_OK;
	if (e)
		obstacle_stop(writer->store, FAILED_WRITE, e);
	atomic_store(&writer->store->stopped, true);
	return ERR_STOPPED;
}

static enum err ask_before(struct writer *writer)
{
	const struct store_consent *consent = consent_of(writer);

	if (!consent->before_commit)
		return ERR_OK;
	return patient(writer, consent->before_commit(consent->context, &writer->commit.group));
}

static enum err ask_after(struct writer *writer)
{
	const struct store_consent *consent = consent_of(writer);
	enum err outcome = writer->commit.outcome;

	if (!consent->after_commit)
		return outcome;
	return patient(writer, consent->after_commit(consent->context, outcome));
}

/* --- stages ---------------------------------------------------------------------------------- */

static enum err timed_commit(struct writer *writer)
{
	struct counters *counters = &writer->store->counters;
	int64_t start_ns = clock_now_ns(&clock_system);
	enum err e = batch_commit(&writer->batch);
	int64_t took_ns = clock_now_ns(&clock_system) - start_ns;
	int64_t bound_ns = NS_PER_MS;

	if (e)
		return e;
	if (writer->batch.change_count) { /* else it may not have synced */
		batch_size_note(&writer->sizing, atomic_load(&counters->pending_ops), took_ns);
		sweeper_note_commit(&writer->sweeper, writer->batch.change_count,
				    writer->started && batch_size_has_fast_disk(&writer->sizing));
	}
	count_up(&counters->commits, 1);
	count_up(&counters->commit_ns, (uint64_t)took_ns);
	count_up(&counters->slow_commits, took_ns > SLOW_COMMIT_NS);
	for (size_t i = 0; i < STORE_COMMIT_BUCKETS; i++, bound_ns *= 2) {
		if (took_ns <= bound_ns) {
			count_up(&counters->commit_bucket[i], 1);
			break;
		}
	}
	return ERR_OK;
}

/* The group stays in memory, where readers will find it. */
static void defer(struct writer *writer)
{
	enum err e = conn_do(&writer->conn, STMT_ROLLBACK);

	if (e) {
		end_broken(writer, FAILED_WRITE, e);
		return;
	}
	deferred_add_staged(writer->store->light, writer->batch.events, writer->batch.event_count,
			    clock_now_ns(writer->store->config.clock));
	writer->commit.stage = COMMIT_ASKS_AFTER;
}

static void commit(struct writer *writer)
{
	enum err e = ask_before(writer);

	if (e == ERR_AGAIN)
		return;
	if (e == ERR_STOPPED) {
		end_broken(writer, FAILED_CONSENT, e);
		return;
	}
	if (e) {
		end_taken_back(writer, e);
		return;
	}
	if (writer->commit.group.is_deferred) {
		defer(writer);
		return;
	}
	batch_allow_for_merge(&writer->batch);
	e = timed_commit(writer);
	if (e && !err_is_passing(e)) {
		end_broken(writer, FAILED_WRITE, e);
		return;
	}
	if (e) {
		obstacle_note(writer->store, e, writer->conn.is_over_quota);
		usage_check_disk(&writer->usage);
	} else {
		if (writer->store->light)
			deferred_note_commit(writer->store->light);
		usage_after_commit(&writer->usage);
	}
	writer->commit.outcome = e;
	writer->commit.stage = COMMIT_ASKS_AFTER;
}

static void publish(struct writer *writer)
{
	enum err e = ask_after(writer);

	if (e == ERR_AGAIN) {
		if (!writer->commit.outcome)
			keep_values(writer);
		return;
	}
	/* What is not on the disk is never answered as done. */
	assert(e || !writer->commit.outcome);
	if (!e && !writer->commit.group.is_deferred && checkpoint_has_grown(&writer->checkpoint))
		obstacle_end(writer->store);
	if (!e)
		end_published(writer);
	else if (writer->commit.outcome)
		end_taken_back(writer, e);
	else
		end_broken(writer, FAILED_CONSENT, e);
}

void commit_go_on(struct writer *writer)
{
	if (writer->commit.stage == COMMIT_ASKS_BEFORE)
		commit(writer);
	if (writer->commit.stage == COMMIT_ASKS_AFTER)
		publish(writer);
}

/* Results stay until their calls are answered: that must catch up first.  What functions of sync
 * wrote stays until the commit. */
static bool is_full(const struct writer *writer, const struct op *op)
{
	return writer->batch.scratch.used_bytes > WRITER_BATCH_BYTES_MAX ||
	       (op->arena && op->arena->meter &&
		meter_bytes(op->arena->meter) > WRITER_RESULTS_BYTES_MAX);
}

/* Where the batch has failed the rest of the group is answered with it. */
static void run_waiting(struct writer *writer, struct cut *cut, struct inbox_node **waiting)
{
	struct batch *batch = &writer->batch;
	struct op_prefetch prefetch;
	struct op *op;

	op_prefetch_init(&prefetch, writer->store, *waiting);
	while ((op = cut_next(cut, waiting))) {
		if (batch->failed)
			continue;
		batch->at_hand = op_prefetch_next(&prefetch);
		batch_run(batch, op);
		cut->is_full |= is_full(writer, op);
	}
}

/* Without a thread of its own nobody works beside the writer; who set a delay wants few commits. */
static size_t share(const struct writer *writer)
{
	if (!writer->started || writer->store->config.commit_delay_ns > 0)
		return 0;
	return batch_size_share(&writer->sizing);
}

static void run_ops(struct writer *writer, struct inbox_node **waiting)
{
	struct cut cut = {.share = share(writer)};

	do
		run_waiting(writer, &cut, waiting);
	while (!*waiting && !writer->batch.failed && cut_wants_more(&cut) &&
	       (*waiting = inbox_take(&writer->store->inbox)));
	writer->commit.ops = cut.ops.first;
}

static enum err run(struct writer *writer, struct inbox_node **waiting, size_t due_count)
{
	struct batch *batch = &writer->batch;

	batch_begin(batch);
	run_ops(writer, waiting);
	for (size_t i = 0; i < due_count && !batch->failed; i++)
		batch_expire(batch, writer->due[i]); /* an error is tried again */
	if (!batch->failed && writer->store->config.consent.before_commit)
		batch_broken(batch, batch_mark_group(batch));
	if (!batch->failed)
		batch_broken(batch, usage_count_free_pages(&writer->usage));
	if (!batch->failed && writer->store->config.consent.before_commit)
		batch_broken(batch, batch_describe(batch, &writer->commit.group));
	return batch->failed;
}

static bool may_defer(const struct store *store)
{
	const struct store_consent *consent = &store->config.consent;

	if (!store->config.light || store->light->is_ending)
		return false;
	return !consent->before_commit ||
	       (consent->may_defer && consent->may_defer(consent->context));
}

/* Decides whether the group ends without a commit of its own. */
static enum err choose_durability(struct writer *writer)
{
	struct deferred *light = writer->store->light;
	bool may;

	if (!light)
		return ERR_OK;
	may = may_defer(writer->store);
	writer->commit.group.is_deferred = deferred_takes(light, &writer->batch, may);
	if (!writer->commit.group.is_deferred && !writer->batch.failed)
		batch_broken(&writer->batch, deferred_reserve(light, &writer->batch, may));
	return writer->batch.failed;
}

/* The commit after a complete checkpoint restarts the WAL, so the checkpointed rows are then
 * only in the database file.  A compaction makes the stored sum invalid. */
static enum err store_sum(struct writer *writer)
{
	struct batch *batch = &writer->batch;
	bool is_checkpointed = writer->checkpoint.pages == writer->checkpoint.folded;
	bool has_rows = batch->head > store_settled(writer->store);

	if (writer->commit.group.is_deferred ||
	    (batch->compacted == NEVER_COMPACTED && !(is_checkpointed && has_rows)))
		return ERR_OK;
	return batch_broken(batch, live_sum_write(&writer->conn,
						  (struct live_sum){batch->head, batch->live_sum}));
}

void commit_begin(struct writer *writer, struct inbox_node **waiting, size_t due_count)
{
	enum err e;

	writer->commit = (struct commit){.stage = COMMIT_ASKS_BEFORE};
	e = run(writer, waiting, due_count);
	if (!e)
		e = choose_durability(writer);
	if (!e)
		e = store_sum(writer);
	if (e && err_is_passing(e)) {
		obstacle_note(writer->store, e, writer->conn.is_over_quota);
		end_taken_back(writer, e);
	} else if (e) {
		end_broken(writer, FAILED_WRITE, e);
	} else {
		commit_go_on(writer);
	}
}
