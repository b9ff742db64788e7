/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/runtime/stall_watch.h"

#include "shim/base/clock.h"
#include "shim/base/list.h"
#include "shim/store/client_wait.h"
#include "shim/store/writer_pulse.h"

#include <sys/param.h>

#define BEAT_MS 500
#define LATE_MS 1000 /* a loop counts as stuck from this long after its latest beat */

static void on_timer(struct loop_timer *timer)
{
	pulse_beat(&container_of(timer, struct stall_watch, timer)->network_loop);
}

void stall_watch_start(struct stall_watch *watch, struct loop *loop, struct store *store)
{
	watch->store = store;
	watch->timer.fn = on_timer;
	loop_timer_start(loop, &watch->timer, 1, BEAT_MS);
}

void stall_watch_stop(struct stall_watch *watch)
{
	loop_timer_stop(&watch->timer);
	pulse_idle(&watch->network_loop);
}

int64_t stall_watch_ms(const struct stall_watch *watch)
{
	int64_t writer_ms, network_ms, pair_ms;

	if (!watch->store || store_is_writing_merge(watch->store))
		return 0;
	writer_ms = pulse_stalled_ms(store_writer_pulse(watch->store));
	network_ms = pulse_stalled_ms(&watch->network_loop);
	pair_ms = pulse_stalled_ms(&watch->pair_loop);
	return MAX(writer_ms, MAX(network_ms, pair_ms) - LATE_MS);
}

int64_t stall_watch_check(struct stall_watch *watch)
{
	int64_t now_ns = clock_now_ns(&clock_system), stalled_ms;

	if (!watch->store)
		return 0;
	pulse_beat(&watch->pair_loop);
	pulse_attach(NULL); /* the main thread makes the pair's first decision */
	pulse_sample_cpu(store_writer_pulse(watch->store));
	pulse_sample_cpu(&watch->network_loop);
	/* If the whole process was paused, the other threads first need a chance to run. */
	if (now_ns - watch->checked_ns > LATE_MS * NS_PER_MS)
		watch->awake_since_ns = now_ns;
	watch->checked_ns = now_ns;
	stalled_ms = stall_watch_ms(watch);
	return MIN(stalled_ms, (now_ns - watch->awake_since_ns) / NS_PER_MS);
}
