/* SPDX-License-Identifier: Apache-2.0 */
/* stream.h - a streaming call: one request, then messages until either side ends the call.
 * Internal to sync/etcd.
 *
 * Ownership: etcd_stream_open() .. etcd_stream_close().  The client owns each message, which is
 * valid until the next one.
 * Threads: the client's thread.  Any thread may call etcd_stream_cancel() before
 * etcd_stream_close(). */
#ifndef SYNC_ETCD_STREAM_H
#define SYNC_ETCD_STREAM_H

#include "sync/etcd/client.h"

struct etcd_stream;

/* Opens a stream at the client's current endpoint.  An unreachable endpoint is reported by the
 * first etcd_stream_next().  asks_once: half-close after the request, because a method that takes a
 * single request may wait for that. */
struct etcd_stream *etcd_stream_open(struct etcd_client *client, const char *method,
				     const ProtobufCMessage *request, bool asks_once);
/* Waits for the next message.  Any status but OK ends the stream.  A normal end is reported as
 * UNAVAILABLE, because a watch never ends normally. */
enum status etcd_stream_next(struct etcd_stream *stream, struct bytes *ret_message,
			     char problem[STORE_PROBLEM_BYTES]);
/* Whether the stream has ended normally, after the server's last message. */
bool etcd_stream_is_done(const struct etcd_stream *stream);
/* Makes the stream end soon, with CANCELLED. */
void etcd_stream_cancel(struct etcd_stream *stream);
void etcd_stream_close(struct etcd_stream *stream);

#endif
