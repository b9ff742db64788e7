/* SPDX-License-Identifier: Apache-2.0 */
/* catchup_receive.c - compares the parts of a catch-up with this member's records.
 *
 * The loop also sends the heartbeats.  If a slow disk kept it busy for two seconds, the leader
 * would end the session, and the catch-up would start again.  The parts therefore wait in a queue,
 * and are compared in short slices. */
#include "shim/pair/replication/replication_internal.h"

#define SLICE_NS (20 * NS_PER_MS)

static void compare_parts(struct loop_timer *timer)
{
	struct replication *stream = container_of(timer, struct replication, compare_timer);
	int64_t until_ns = clock_now_ns(&clock_system) + SLICE_NS;

	while (stream->catching_up && stream->catching_up->filter.first) {
		struct buffer part = BUFFER_INIT(0);
		uint64_t number = 0;
		enum err e = record_filter_next(&stream->catching_up->filter, stream->reader,
						until_ns, &number, &part);

		if (e != ERR_AGAIN)
			follower_take_compared(stream, e, number, &part);
		buffer_fini(&part);
		if (e && e != ERR_AGAIN)
			return;
		if (stream->catching_up && clock_now_ns(&clock_system) >= until_ns) {
			loop_timer_start(stream->loop, timer, 1, 0);
			return;
		}
	}
}

void catchup_receive_part(struct replication *stream, uint64_t number, struct buffer *message)
{
	enum err e = record_filter_add(&stream->catching_up->filter, number, message);

	stream->compare_timer.fn = compare_parts;
	if (e)
		follower_take_compared(stream, e, number, message);
	else if (!stream->compare_timer.loop)
		compare_parts(&stream->compare_timer);
}
