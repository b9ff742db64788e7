/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/runtime/watchdog.h"

#include "shim/base/limits.h"
#include "shim/base/log.h"
#include "shim/base/plural.h"
#include "shim/store/client_wait.h"
#include "shim/store/obstacle.h"
#include "shim/store/writer_pulse.h"

#include <stdio.h>
#include <string.h>

#define PROBES_PER_WATCHDOG 4 /* systemd asks for two: one may come late */
#define DEFRAGMENT_BYTES_PER_SECOND (1 * MIB)
#define DEFRAGMENT_SECONDS_MIN 60

int64_t watchdog_defragment_max_ns(int64_t file_bytes)
{
	return (DEFRAGMENT_SECONDS_MIN + file_bytes / DEFRAGMENT_BYTES_PER_SECOND) * NS_PER_SECOND;
}

/* --- telling ---------------------------------------------------------------------------------- */

static void describe_store(const struct watchdog *watchdog, struct buffer *out)
{
	struct store_obstacle obstacle;
	struct store_stats stats;

	store_stats(watchdog->store, &stats);
	buffer_append_format(out, "revision %lld, %s, %.1f MiB",
			     (long long)store_head(watchdog->store),
			     COUNTED(stats.key_count, "key"), (double)stats.file_bytes / MIB);
	if (stats.defragment_ns)
		buffer_append_format(out, ", defragmenting");
	if (client_wait_is_on(watchdog->store))
		buffer_append_format(out, ", clients wait for a merge");
	if (store_refuses(watchdog->store, &obstacle))
		buffer_append_format(out, ", writes are refused: %s", obstacle.text);
}

/* Line feeds would begin another message. */
static bool describe(struct watchdog *watchdog, char status[WATCHDOG_STATUS_BYTES_MAX])
{
	struct buffer text = BUFFER_INIT(WATCHDOG_STATUS_BYTES_MAX);
	size_t size;

	describe_store(watchdog, &text);
	if (watchdog->describe)
		watchdog->describe(watchdog->context, &text);
	size = text.size < WATCHDOG_STATUS_BYTES_MAX ? text.size : WATCHDOG_STATUS_BYTES_MAX - 1;
	if (size)
		memcpy(status, buffer_bytes(&text).data, size);
	status[size] = 0;
	buffer_fini(&text);
	for (char *at = status; *at; at++)
		if (*at == '\n')
			*at = ' ';
	return size > 0;
}

/* One datagram: both lines or one of them. */
static void tell(struct watchdog *watchdog)
{
	char status[WATCHDOG_STATUS_BYTES_MAX];
	const char *feed = watchdog->systemd->watchdog_ns ? "WATCHDOG=1\n" : "";

	if (watchdog->systemd->fd < 0)
		return;
	if (describe(watchdog, status) && strcmp(status, watchdog->status) != 0) {
		memcpy(watchdog->status, status, sizeof(status));
		systemd_notify(watchdog->systemd, "%sSTATUS=%s", feed, status);
	} else if (*feed) {
		systemd_notify(watchdog->systemd, "%s", feed);
	}
}

/* --- who waits -------------------------------------------------------------------------------- */

/* In the order in which they asked; those that ask again meanwhile are not meant. */
static void answer_waiting(struct watchdog *watchdog, int64_t asked_until_ns, enum err e)
{
	while (!list_is_empty(&watchdog->waiting)) {
		struct watchdog_wait *wait =
			container_of(watchdog->waiting.next, struct watchdog_wait, node);

		if (wait->asked_ns > asked_until_ns)
			break;
		list_remove(&wait->node);
		wait->fn(wait, e);
	}
}

static void wait_on(struct watchdog *watchdog)
{
	const struct watchdog_wait *first =
		container_of(watchdog->waiting.next, struct watchdog_wait, node);
	int64_t left_ms;

	if (list_is_empty(&watchdog->waiting)) {
		loop_timer_stop(&watchdog->patience);
		return;
	}
	left_ms = watchdog->request_timeout_ms -
		  (clock_now_ns(&clock_system) - first->asked_ns) / NS_PER_MS;
	loop_timer_start(watchdog->loop, &watchdog->patience, left_ms > 0 ? (uint64_t)left_ms : 0,
			 0);
}

static void on_patience_over(struct loop_timer *timer)
{
	struct watchdog *watchdog = container_of(timer, struct watchdog, patience);

	answer_waiting(watchdog,
		       clock_now_ns(&clock_system) - watchdog->request_timeout_ms * NS_PER_MS,
		       store_is_writing_merge(watchdog->store) ? ERR_OK : ERR_TIMEOUT);
	wait_on(watchdog);
}

/* --- asking ----------------------------------------------------------------------------------- */

static enum err do_nothing(struct apply *apply, void *context)
{
	(void)apply;
	(void)context;
	return ERR_OK;
}

static void on_done(struct op *op)
{
	struct watchdog *watchdog = container_of(op, struct watchdog, probe);

	loop_post(watchdog->loop, &watchdog->answered);
}

/* Any answer will do: a full disk or a CORRUPT alarm is not mended by a restart. */
static void on_answered(struct loop_task *task)
{
	struct watchdog *watchdog = container_of(task, struct watchdog, answered);

	watchdog->is_asked = false;
	if (watchdog->has_warned)
		log_info("the database writer is responding again");
	watchdog->has_warned = false;
	answer_waiting(watchdog, clock_now_ns(&clock_system),
		       watchdog->probe.err == ERR_STOPPED ? ERR_STOPPED : ERR_OK);
	wait_on(watchdog);
	if (watchdog->probe.err != ERR_STOPPED && watchdog->timer.loop)
		tell(watchdog);
}

static void ask(struct watchdog *watchdog)
{
	watchdog->probe = (struct op){
		.kind = OP_APPLY,
		.in.apply.fn = do_nothing,
		.on_done = on_done,
	};
	watchdog->asked_ns = clock_now_ns(&clock_system);
	/* A full inbox is no answer either: the next turn asks again. */
	watchdog->is_asked = !store_submit(watchdog->store, &watchdog->probe);
}

static void warn(struct watchdog *watchdog)
{
	int64_t waited_ns = clock_now_ns(&clock_system) - watchdog->asked_ns;

	/* It may have been asked just now, for somebody else. */
	if (watchdog->has_warned || waited_ns < watchdog->request_timeout_ms * NS_PER_MS)
		return;
	watchdog->has_warned = true;
	log_warn("the database writer is stuck in a commit; check the disk. Until the commit "
		 "finishes, writes time out and /health fails. The systemd watchdog is notified "
		 "only while the disk makes progress",
		 LOG_INT("waited-ms", waited_ns / NS_PER_MS));
}

static bool is_defragmenting(const struct store_stats *stats)
{
	return stats->defragment_ns &&
	       stats->defragment_ns < watchdog_defragment_max_ns(stats->file_bytes);
}

static bool is_held(const struct watchdog *watchdog)
{
	return watchdog->is_held && watchdog->is_held(watchdog->context);
}

static void on_tick(struct loop_timer *timer)
{
	struct watchdog *watchdog = container_of(timer, struct watchdog, timer);
	struct store_stats stats;

	if (!watchdog->is_asked) {
		ask(watchdog);
		return;
	}
	store_stats(watchdog->store, &stats);
	if (is_defragmenting(&stats) || is_held(watchdog) ||
	    store_is_writing_merge(watchdog->store)) {
		watchdog->has_warned = false;
		tell(watchdog);
		return;
	}
	if (pulse_uses_disk(store_writer_pulse(watchdog->store), (int64_t)timer->repeat_ms))
		tell(watchdog);
	if (!stats.defragment_ns)
		warn(watchdog);
}

bool watchdog_is_content(const struct watchdog *watchdog)
{
	struct store_stats stats;

	store_stats(watchdog->store, &stats);
	return (!stats.pending_ops && !is_held(watchdog)) || is_defragmenting(&stats) ||
	       store_is_writing_merge(watchdog->store) || !watchdog->timer.loop;
}

void watchdog_ask(struct watchdog *watchdog, struct watchdog_wait *wait)
{
	wait->asked_ns = clock_now_ns(&clock_system);
	list_append(&watchdog->waiting, &wait->node);
	if (!watchdog->is_asked)
		ask(watchdog);
	if (!watchdog->patience.loop)
		wait_on(watchdog);
}

/* --- life ------------------------------------------------------------------------------------- */

void watchdog_start(struct watchdog *watchdog, struct loop *loop, struct store *store,
		    struct systemd *systemd)
{
	int64_t period_ms = systemd->watchdog_ns / NS_PER_MS / PROBES_PER_WATCHDOG;

	watchdog->loop = loop;
	watchdog->store = store;
	watchdog->systemd = systemd;
	if (!period_ms || period_ms > WATCHDOG_PERIOD_MAX_MS)
		period_ms = WATCHDOG_PERIOD_MAX_MS;
	watchdog->timer.fn = on_tick;
	watchdog->answered.fn = on_answered;
	watchdog->patience.fn = on_patience_over;
	if (!watchdog->request_timeout_ms)
		watchdog->request_timeout_ms = REQUEST_TIMEOUT_MS;
	list_init(&watchdog->waiting);
	loop_timer_start(watchdog->loop, &watchdog->timer, 1, (uint64_t)period_ms);
}

void watchdog_stop(struct watchdog *watchdog)
{
	if (!watchdog->loop)
		return;
	loop_timer_stop(&watchdog->timer);
	answer_waiting(watchdog, clock_now_ns(&clock_system), ERR_STOPPED);
	loop_timer_stop(&watchdog->patience);
}
