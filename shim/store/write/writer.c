/* SPDX-License-Identifier: Apache-2.0 */
/* writer.c - order of one turn: ops that wait, leases that are due, COMMIT, publish (head, then
 * alarms and compaction), answers, one slice of the sweep, what is due of folding the WAL. */
#include "shim/store/write/writer.h"

#include "shim/base/log.h"
#include "shim/base/retry_delay.h"
#include "shim/store/client_wait.h"
#include "shim/store/live_sum.h"
#include "shim/store/write/cut.h"
#include "shim/store/writer_pulse.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#define SWEEP_BUSY_PAUSE_NS (10 * NS_PER_MS)  /* between slices while writes wait, as etcd */
#define SWEEP_HELD_PAUSE_NS (100 * NS_PER_MS) /* until pins are looked at again */
#define SWEEP_FULL_PAUSE_NS NS_PER_SECOND     /* ... and a full disk */

static int64_t now_ns(const struct writer *writer)
{
	return clock_now_ns(writer->store->config.clock);
}

/* --- answers --------------------------------------------------------------------------------- */

static struct op *op_of(struct inbox_node *node)
{
	return container_of(node, struct op, node);
}

static void tell_published(struct writer *writer)
{
	const struct store_consent *consent = &writer->store->config.consent;

	writer->has_published = false;
	if (!writer->waiting)
		writer->waiting = inbox_take(&writer->store->inbox);
	consent->after_publish(consent->context, writer->waiting);
}

static void tell_answered(struct writer *writer)
{
	answers_report(&writer->answers);
	if (writer->has_published)
		tell_published(writer);
}

/* --- the file -------------------------------------------------------------------------------- */

/* A checkpoint that runs out of space has written much of the WAL in vain.  Until a commit or free
 * space changes its chances, it is repeated less and less often. */
static enum err checkpoint_with_backoff(struct writer *writer)
{
	int64_t pages = writer->checkpoint.pages;
	enum err e;

	if (pages != writer->failed_folds.pages ||
	    !atomic_load(&writer->store->obstacle.is_disk_full))
		writer->failed_folds.count = 0;
	if (writer->failed_folds.count && now_ns(writer) < writer->failed_folds.retry_ns)
		return ERR_OK;
	e = checkpoint_turn(&writer->checkpoint);
	if (e != ERR_NO_SPACE)
		return e;
	writer->failed_folds.pages = pages;
	writer->failed_folds.retry_ns =
		now_ns(writer) +
		retry_delay_ms(++writer->failed_folds.count, pages * DB_PAGE_BYTES) * NS_PER_MS;
	return e;
}

/* What was committed is durable in the WAL, whatever becomes of this. */
static void fold_wal(struct writer *writer)
{
	enum err e = checkpoint_with_backoff(writer);

	if (err_is_passing(e))
		obstacle_note(writer->store, e,
			      writer->conn.is_over_quota || writer->checkpoint.is_over_quota);
	else if (e)
		obstacle_stop(writer->store, FAILED_WRITE, e);
}

/* --- the loop -------------------------------------------------------------------------------- */

static size_t leases_due(struct writer *writer)
{
	struct store *store = writer->store;
	int64_t now = now_ns(writer);
	size_t count;

	if (now < writer->expire_from_ns || atomic_load(&store->stopped) ||
	    (atomic_load(&store->alarms) & 1u << ALARM_CORRUPT))
		return 0;
	pthread_mutex_lock(&store->lease_lock);
	count = lessor_due(store->lessor, now, writer->due, LEASE_EXPIRE_PER_TICK);
	pthread_mutex_unlock(&store->lease_lock);
	if (count)
		writer->expire_from_ns = now + LEASE_TICK_MS * NS_PER_MS;
	return count;
}

/* Until the next slice is tried. */
static int64_t sweep_pause_ns(const struct writer *writer, enum err e, bool worked)
{
	if (e)
		return SWEEP_FULL_PAUSE_NS;
	if (!worked)
		return SWEEP_HELD_PAUSE_NS;
	if (sweeper_has_short_slices(&writer->sweeper))
		return 0;
	return writer->waiting ? SWEEP_BUSY_PAUSE_NS : 0;
}

/* Whether the WAL has no room left, because somebody reads from it. */
static bool is_held(struct writer *writer)
{
	bool is_held = checkpoint_is_full(&writer->checkpoint);

	if (is_held)
		obstacle_note(writer->store, ERR_HELD, false);
	else if (atomic_load_explicit(&writer->store->obstacle.err, memory_order_relaxed) ==
		 ERR_HELD)
		obstacle_end(writer->store);
	return is_held;
}

/* The compaction is committed, so the client must not get an error that means "nothing was done".
 * A timeout is etcd's answer for a request that may still complete. */
static void give_up_physical(struct writer *writer, enum err e)
{
	log_warn(
		"the compaction is committed, but its rows cannot be removed yet; kedge will retry",
		LOG_STRING("error", err_text(e)));
	answers_physical(&writer->answers, ERR_TIMEOUT);
}

static bool may_sweep(struct writer *writer)
{
	return sweeper_pending(&writer->sweeper) && !writer->store->wait.causes;
}

static void do_sweep(struct writer *writer)
{
	bool worked = false;
	enum err e;

	if (atomic_load(&writer->store->stopped) || !may_sweep(writer) ||
	    now_ns(writer) < writer->sweep_from_ns)
		return;
	e = is_held(writer) ? ERR_HELD : sweeper_step(&writer->sweeper, &worked);
	if (!e && worked && !writer->sweeper.active) /* the pass has ended */
		e = usage_measure(&writer->usage);
	if (e && !err_is_passing(e)) {
		obstacle_stop(writer->store, FAILED_WRITE, e);
		return;
	}
	writer->sweep_from_ns = now_ns(writer) + sweep_pause_ns(writer, e, worked);
	if (e)
		defragment_end(writer, e);
	if (writer->answers.physical && e)
		give_up_physical(writer, e);
	else if (writer->answers.physical && sweeper_settled(&writer->sweeper))
		answers_physical(&writer->answers, ERR_OK);
}

/* When what clients see has to come to the disk. */
static int64_t light_due(const struct writer *writer)
{
	return writer->store->light ? deferred_due_ns(writer->store->light) : INT64_MAX;
}

/* How long to wait for ops; negative: for ever. */
static int64_t wait_ns(struct writer *writer)
{
	struct store *store = writer->store;
	int64_t next = INT64_MAX, wait;

	if (atomic_load(&store->stopped))
		return -1;
	if (!(atomic_load(&store->alarms) & 1u << ALARM_CORRUPT)) {
		pthread_mutex_lock(&store->lease_lock);
		next = lessor_next_due_ns(store->lessor);
		pthread_mutex_unlock(&store->lease_lock);
		if (next < writer->expire_from_ns)
			next = writer->expire_from_ns;
	}
	if (may_sweep(writer) && writer->sweep_from_ns < next)
		next = writer->sweep_from_ns;
	if (reclaimer_due_ns(&writer->reclaimer) < next)
		next = reclaimer_due_ns(&writer->reclaimer);
	if (writer->defragment.ops && now_ns(writer) + DEFRAGMENT_RETRY_NS < next)
		next = now_ns(writer) + DEFRAGMENT_RETRY_NS;
	if (light_due(writer) < next)
		next = light_due(writer);
	if (atomic_load(&store->obstacle.is_disk_full) && store->obstacle.space_check_ns < next)
		next = store->obstacle.space_check_ns;
	if (next == INT64_MAX)
		return -1;
	wait = next - now_ns(writer);
	return wait > 0 ? wait : 0;
}

/* When nothing will wake the writer again. */
static void leave(struct writer *writer)
{
	answers_physical(&writer->answers, ERR_STOPPED);
	defragment_end(writer, ERR_STOPPED);
	tell_answered(writer);
}

/* The next group, where there is something to write. */
static void begin_group(struct writer *writer)
{
	struct inbox_node *none = NULL, **ops = &writer->waiting;
	size_t due_count = leases_due(writer);

	if (atomic_load(&writer->store->stopped)) {
		answers_all(&writer->answers, cut_take(ops), ERR_STOPPED);
		return;
	}
	if (*ops && op_of(*ops)->kind == OP_DEFRAGMENT) {
		defragment_add(writer, op_of(cut_take(ops)));
		ops = &none; /* what is due does not wait for the next one */
	}
	if (!*ops && !due_count && now_ns(writer) < light_due(writer))
		return;
	if (is_held(writer)) {
		count_up(&writer->store->counters.commits_failed, 1);
		answers_all(&writer->answers, cut_take(ops), ERR_HELD);
		deferred_postpone(writer->store->light, now_ns(writer));
	} else {
		commit_begin(writer, ops, due_count);
	}
}

/* What clients see is on the disk when the store is closed. */
static void end_light_side(struct writer *writer)
{
	struct deferred *light = writer->store->light;
	struct inbox_node *none = NULL;

	if (!light || atomic_load(&writer->store->stopped))
		return;
	light->is_ending = true;
	commit_begin(writer, &none, 0);
}

static void turn(struct writer *writer)
{
	obstacle_check_space(writer->store);
	if (commit_is_open(&writer->commit))
		commit_go_on(writer);
	else
		begin_group(writer);
	tell_answered(writer);
	if (commit_is_open(&writer->commit))
		return;
	writer_remember(writer);
	if (atomic_load(&writer->store->stopped)) {
		leave(writer);
		return;
	}
	do_sweep(writer);
	reclaimer_turn(&writer->reclaimer);
	defragment_turn(writer);
	tell_answered(writer);
	fold_wal(writer);
	if (atomic_load(&writer->store->stopped))
		leave(writer);
}

/* Those that come meanwhile share the sync.  A stop waits no longer than that. */
static void wait_for_company(struct writer *writer)
{
	int64_t delay_ns = writer->store->config.commit_delay_ns;
	const struct timespec delay = {delay_ns / NS_PER_SECOND, delay_ns % NS_PER_SECOND};
	struct inbox_node **last = &writer->waiting;

	if (!writer->waiting || delay_ns <= 0 || atomic_load(&writer->store->stopped))
		return;
	nanosleep(&delay, NULL);
	while (*last)
		last = &(*last)->next;
	*last = inbox_take(&writer->store->inbox);
}

static void *writer_main(void *context)
{
	struct writer *writer = context;
	bool closed = false;

	pthread_setname_np(pthread_self(), "kedge-writer");
	while (!closed) {
		if (!writer->waiting && !commit_is_open(&writer->commit)) {
			int64_t timeout_ns = wait_ns(writer);

			pulse_idle(&writer->pulse);
			writer->waiting = inbox_wait(&writer->store->inbox, timeout_ns, &closed);
			wait_for_company(writer);
		}
		pulse_beat(&writer->pulse);
		turn(writer);
	}
	end_light_side(writer);
	leave(writer);
	pulse_idle(&writer->pulse);
	return NULL;
}

struct pulse *store_writer_pulse(const struct store *store)
{
	return &store->writer->pulse;
}

void writer_turn(struct writer *writer)
{
	assert(!writer->started);
	if (!writer->waiting)
		writer->waiting = inbox_take(&writer->store->inbox);
	do {
		turn(writer);
		if (!writer->waiting)
			writer->waiting = inbox_take(&writer->store->inbox);
	} while (!commit_is_open(&writer->commit) && (writer->waiting || wait_ns(writer) == 0));
}

/* --- life ------------------------------------------------------------------------------------ */

enum err writer_new(struct store *store, struct conn *conn, int64_t swept,
		    struct writer **ret_writer)
{
	struct writer *writer = calloc(1, sizeof(*writer));

	if (!writer)
		return fault(ERR_NOMEM, "the writer");
	writer->store = store;
	writer->conn = *conn;
	*conn = (struct conn){0};
	checkpoint_init(&writer->checkpoint, &writer->conn);
	writer->checkpoint.beside.pulse = &writer->pulse;
	writer->answers = (struct op_answers){.store = store};
	writer->usage = (struct disk_usage){
		.store = store, .conn = &writer->conn, .checkpoint = &writer->checkpoint};
	batch_init(&writer->batch, store, &writer->conn);
	conn_gate_init(&writer->readers);
	sweeper_init(&writer->sweeper, store, &writer->conn, swept);
	reclaimer_init(&writer->reclaimer, store, &writer->sweeper);
	*ret_writer = writer;
	return ERR_OK;
}

/* Closing checkpoints the WAL.  If this commit fails, the earlier sum stays valid. */
static void store_last_sum(struct writer *writer)
{
	const struct store *store = writer->store;
	struct live_sum sum = {store_head(store), store->live_sum}, stored = {0};
	struct conn *conn = &writer->conn;

	if (store->is_scratch || atomic_load(&store->stopped) || writer->checkpoint.has_given_up ||
	    store_settled(store) < sum.revision || live_sum_read(conn, &stored) ||
	    stored.revision == sum.revision)
		return;
	if ((conn_do(conn, STMT_BEGIN) || live_sum_write(conn, sum) || conn_commit(conn)) &&
	    conn_in_transaction(conn))
		conn_do(conn, STMT_ROLLBACK);
}

void writer_free(struct writer *writer)
{
	if (!writer)
		return;
	assert(!writer->started && !writer->waiting && !writer->answers.physical);
	assert(!commit_is_open(&writer->commit));
	checkpoint_stop(&writer->checkpoint);
	store_last_sum(writer);
	batch_fini(&writer->batch);
	sweeper_fini(&writer->sweeper);
	conn_close(&writer->conn);
	conn_gate_fini(&writer->readers);
	free(writer);
}

enum err writer_start(struct writer *writer)
{
	const struct store *store = writer->store;
	enum err e = checkpoint_start(&writer->checkpoint, store->db_path, store->config.no_fsync);

	if (e)
		return e;
	writer->started = true; /* the thread reads it */
	if (!pthread_create(&writer->thread, NULL, writer_main, writer))
		return ERR_OK;
	writer->started = false;
	return fault(ERR_NOMEM, "the writer's thread");
}

void writer_join(struct writer *writer)
{
	if (writer->started) {
		pthread_join(writer->thread, NULL);
	} else {
		writer_turn(writer);
		end_light_side(writer);
		leave(writer);
	}
	writer->started = false;
}
