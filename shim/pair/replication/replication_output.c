/* SPDX-License-Identifier: Apache-2.0 */
/* replication_output.c - sends messages and events, and tells which side of the stream this is. */
#include "shim/pair/replication/replication_internal.h"

void replication_notify(struct replication *stream)
{
	if (stream->is_notifying)
		return;
	stream->is_notifying = true;
	loop_post(stream->loop, &stream->notify);
}

enum err replication_send_number(struct replication *stream, uint64_t session, uint32_t field,
				 int64_t number)
{
	uint8_t bytes[BUFFER_HEADROOM + 32];
	struct buffer encoded = {.data = bytes, .capacity = 32, .bytes_max = 32};

	encode_number_field(&encoded, field, number);
	return replication_send(stream, session, buffer_bytes(&encoded));
}

enum err replication_send(struct replication *stream, uint64_t session, struct bytes message)
{
	return stream->transport
		       ? transport_send(stream->transport, session, TRANSPORT_STREAM, message)
		       : ERR_STOPPED;
}

bool replication_leads(const struct replication *stream)
{
	return stream->role == PAIR_DEGRADED || stream->role == PAIR_LEADER ||
	       stream->role == PAIR_HANDING_OVER;
}

bool replication_follows(const struct replication *stream)
{
	return stream->role == PAIR_CATCHING_UP || stream->role == PAIR_FOLLOWER;
}
