/* SPDX-License-Identifier: Apache-2.0 */
/* Sending on a stream: one frame is under way at a time, so gRPC's flow control holds back what
 * waits here; the urgent first, as fast as the bandwidth limit lets it. */
#include "sync/link/internal.h"

#include "shim/base/clock.h"

#include <stdlib.h>

#define LOWER_HEADS_BYTES 40 /* of a frame's HTTP/2 and TLS; the limit counts them */

static void on_allowance(struct loop_timer *timer);

static int64_t now_ms(void)
{
	return clock_now_ns(&clock_system) / NS_PER_MS;
}

void send_init(struct link *link)
{
	link->stream.allowance.fn = on_allowance;
	link->stream.limit =
		(struct allowance){.rate = link->links->bytes_per_second, .at_ms = now_ms()};
}

/* --- the bandwidth limit ---------------------------------------------------------------------- */

static bool is_allowed(struct link *link)
{
	int64_t wait_ms = allowance_wait_ms(&link->stream.limit, now_ms());

	if (wait_ms)
		loop_timer_start(io_of(link), &link->stream.allowance, (uint64_t)wait_ms, 0);
	return !wait_ms;
}

static void on_allowance(struct loop_timer *timer)
{
	send_next(container_of(timer, struct link, stream.allowance));
}

/* --- frames ----------------------------------------------------------------------------------- */

/* The writer of the priority has a frame, or there is no message for it. */
static enum err load(struct link *link, enum link_priority priority)
{
	struct stream *stream = &link->stream;
	struct frame_writer *writer = &stream->writers[priority];
	struct outgoing *message;
	bool is_compressed;
	enum err e;

	if (frame_is_pending(writer))
		return ERR_OK;
	message = link_take_outgoing(link, priority);
	if (!message)
		return ERR_OK;
	e = frame_write(link->links->codec, bytes_of(message->data, message->size), writer,
			&is_compressed);
	stream->loaded_bytes[priority] = message->size;
	if (e == ERR_OK && is_compressed)
		traffic_add(link, compressed_sent, 1);
	free(message);
	return e;
}

static void send_frame(struct link *link, enum link_priority priority)
{
	struct stream *stream = &link->stream;
	struct buffer frame;
	size_t wire;

	if (frame_next(&stream->writers[priority], &frame)) {
		stream_end(link, STATUS_RESOURCE_EXHAUSTED, "out of memory");
		return;
	}
	wire = frame.size + LINK_PREFIX_BYTES;
	traffic_add(link, wire_sent, wire);
	link_is_busy(link, wire);
	allowance_use(&stream->limit, wire + LOWER_HEADS_BYTES);
	stream->sending = priority;
	stream->frame_bytes = wire;
	stream->is_sending = true;
	stream->carrier->send(link, &frame);
}

void send_next(struct link *link)
{
	struct stream *stream = &link->stream;

	if (!stream->is_open || stream->is_ending || stream->is_sending || !is_allowed(link))
		return;
	for (int i = 0; i < LINK_PRIORITIES; i++) {
		if (load(link, (enum link_priority)i)) {
			stream_end(link, STATUS_RESOURCE_EXHAUSTED, "out of memory");
			return;
		}
		if (frame_is_pending(&stream->writers[i])) {
			send_frame(link, (enum link_priority)i);
			return;
		}
	}
	/* A message may have come since it was looked for. */
	if (!link_rest_pump(link))
		send_next(link);
}

void send_pump(struct loop_task *task)
{
	send_next(container_of(task, struct link, pump));
}

static void message_is_sent(struct link *link)
{
	struct stream *stream = &link->stream;
	size_t size = stream->loaded_bytes[stream->sending];

	frame_writer_fini(&stream->writers[stream->sending]);
	stream->writers[stream->sending].is_bulk = stream->sending == LINK_BULK;
	traffic_add(link, messages_sent, 1);
	traffic_add(link, payload_sent, size);
	link_is_sent(link, size);
}

void stream_sent(struct link *link)
{
	struct stream *stream = &link->stream;

	stream->is_sending = false;
	link_is_busy(link, stream->frame_bytes);
	if (stream->is_ending)
		return;
	if (!frame_is_pending(&stream->writers[stream->sending]))
		message_is_sent(link);
	send_next(link);
}
