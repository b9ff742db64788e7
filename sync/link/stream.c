/* SPDX-License-Identifier: Apache-2.0 */
/* A link as io sees it, the same at both ends: reading, and its end.  Sending is in send.c, and
 * what differs in caller.c and callee.c.
 *
 *   opening -- stream_is_open --> open -- stream_end, stream_is_over --> ending --> told
 *
 * A stream that ends drops what is queued, tells the peer why if it can (LINK_CLOSE_MS), and is
 * over when everything that was started has come back. */
#include "sync/link/internal.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

static void on_deadline(struct loop_timer *timer);

void stream_init(struct link *link, const struct carrier *carrier)
{
	link->stream.carrier = carrier;
	link->stream.deadline.fn = on_deadline;
	link->stream.writers[LINK_BULK].is_bulk = true;
	send_init(link);
}

static void stream_fini(struct link *link)
{
	struct stream *stream = &link->stream;

	loop_timer_stop(&stream->deadline);
	loop_timer_stop(&stream->allowance);
	stream->carrier->fini(link);
	frame_writer_fini(&stream->writers[LINK_URGENT]);
	frame_writer_fini(&stream->writers[LINK_BULK]);
	frame_reader_fini(&stream->reader);
}

void stream_came_back(struct link *link)
{
	struct stream *stream = &link->stream;

	assert(stream->under_way > 0);
	if (--stream->under_way || !stream->is_ending)
		return;
	stream_fini(link);
	link_arrive(link, &link->down, ARRIVAL_DOWN);
}

/* --- the end ---------------------------------------------------------------------------------- */

void stream_end(struct link *link, enum status status, const char *why)
{
	struct stream *stream = &link->stream;

	link_keep_why(link, why);
	if (stream->is_ending)
		return;
	stream->is_ending = true;
	stream->end_status = status;
	link_drop_queue(link);
	loop_timer_stop(&stream->allowance);
	loop_timer_start(io_of(link), &stream->deadline, LINK_CLOSE_MS, 0);
	stream->carrier->tell(link);
}

void stream_is_over(struct link *link, const char *why)
{
	struct stream *stream = &link->stream;

	link_keep_why(link, why);
	stream->is_ending = true;
	link_drop_queue(link);
	loop_timer_stop(&stream->allowance);
	loop_timer_stop(&stream->deadline);
}

static void on_deadline(struct loop_timer *timer)
{
	struct link *link = container_of(timer, struct link, stream.deadline);

	if (!link->stream.is_ending)
		caller_time_out(link); /* Only the dialling end has a deadline for opening. */
	else
		link->stream.carrier->cancel(link);
}

/* --- reading ---------------------------------------------------------------------------------- */

void stream_resume(struct loop_task *task)
{
	struct link *link = container_of(task, struct link, resume);

	if (!link->stream.is_ending)
		link->stream.carrier->read(link);
}

/* Nobody has sent anything yet, and each message will bring its own pump. To look for messages
 * here could take the first one from a pump that is on its way, and a second one would post
 * that again. */
void stream_is_open(struct link *link)
{
	loop_timer_stop(&link->stream.deadline);
	link->stream.is_open = true;
	count(&link->links->counters.links_opened, 1);
	link_arrive(link, &link->up, ARRIVAL_UP);
	link->stream.carrier->read(link);
}

static void deliver(struct link *link, struct frame *frame)
{
	struct arrival *arrival = malloc(sizeof(*arrival));

	if (!arrival) {
		free(frame->data);
		stream_end(link, STATUS_RESOURCE_EXHAUSTED, "out of memory");
		return;
	}
	traffic_add(link, messages_received, 1);
	traffic_add(link, payload_received, frame->size);
	if (frame->is_compressed)
		traffic_add(link, compressed_received, 1);
	arrival->data = frame->data;
	arrival->size = frame->size;
	link_arrive(link, arrival, ARRIVAL_MESSAGE);
}

void stream_take(struct link *link, struct bytes bytes)
{
	char text[LINK_PROBLEM_BYTES], why[FRAME_WHY_BYTES];
	struct frame frame;
	enum err e;

	traffic_add(link, wire_received, bytes.size + LINK_PREFIX_BYTES);
	link_is_busy(link, bytes.size);
	e = frame_read(link->links->codec, &link->stream.reader, bytes, &frame, why);
	if (e == ERR_MALFORMED) {
		count(&link->links->counters.frames_malformed, 1);
		snprintf(text, sizeof(text), "malformed frame: %s", why);
		stream_end(link, STATUS_INVALID_ARGUMENT, text);
	} else if (e) {
		stream_end(link, STATUS_RESOURCE_EXHAUSTED, "out of memory");
	} else if (frame.kind == FRAME_MESSAGE) {
		deliver(link, &frame);
	} else if (frame.kind == FRAME_BYE) {
		snprintf(text, sizeof(text), "the peer closed the connection: %.400s",
			 (const char *)frame.data);
		free(frame.data);
		stream_end(link, STATUS_OK, text);
	}
}
