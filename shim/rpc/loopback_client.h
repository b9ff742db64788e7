/* SPDX-License-Identifier: Apache-2.0 */
/* loopback_client.h - answers a call by sending requests to this server's own KV and Lease
 * services, one at a time, and by watching keys in between.
 *
 * etcd implements Lock and Election as such clients of their own server (client/v3/concurrency).
 * Each request is routed like any other, so in a pair it is forwarded to the leader.
 *
 * Ownership: struct loopback is the first member of its call's state.  It holds the call's memory
 * while a request or a wake-up is pending, even after the client has disconnected.
 * Threads: the call's loop.  The writer only wakes the loop.
 * Errors: on_failure() gets the error text.  As in etcd, the client gets it with the code UNKNOWN.
 * Limits: one request or one watch at a time.  The watch pauses while the call's send buffer is
 * full. */
#ifndef SHIM_RPC_LOOPBACK_CLIENT_H
#define SHIM_RPC_LOOPBACK_CLIENT_H

#include "shim/rpc/rpc_internal.h"

struct loopback;

/* `answer` is the decoded response message.  It is freed when the callback returns. */
typedef void loopback_answer_fn(struct loopback *client, const void *answer);
/* header_revision: the revision in the header of etcd's watch response.  Return false to end the
 * watch. */
typedef bool loopback_event_fn(struct loopback *client, int64_t header_revision,
			       const struct event *event);

struct loopback {
	struct call *call;
	void (*on_failure)(struct loopback *client, const char *text);

	struct call_relay relay; /* the pending request */
	const ProtobufCMessageDescriptor *answer_type;
	loopback_answer_fn *on_answer; /* NULL: no request is pending */

	struct hub_stream *stream; /* NULL: there is no watch */
	loopback_event_fn *on_event;
	/* Called after on_event() has ended the watch. */
	void (*on_watch_end)(struct loopback *client);
	struct loop_task turn;
	bool is_turn_due;
	atomic_bool is_posted;
	bool is_holding; /* holds the call for `turn` and for posted wake-ups */
};

/* Initializes the loopback client, and decodes the request into the call's arena.  Returns NULL if
 * it has failed the call. */
void *loopback_begin(struct call *call, const ProtobufCMessageDescriptor *type,
		     struct bytes message);
/* Call this from the method's on_end(). */
void loopback_end(struct loopback *client);
/* Fails the call with the code UNKNOWN and this text.  This is the default on_failure(). */
void loopback_refuse(struct loopback *client, const char *text);

enum loopback_request {
	LOOPBACK_RANGE,
	LOOPBACK_DELETE,
	LOOPBACK_TXN,
	LOOPBACK_GRANT,
	LOOPBACK_REVOKE,
};

/* Whether loopback_ask() made the call for a client of this member. */
bool loopback_is_own(const struct call *call);

/* Sends a request on behalf of the client.  This also works after the client has disconnected. */
void loopback_ask(struct loopback *client, enum loopback_request kind,
		  const ProtobufCMessage *request, loopback_answer_fn *on_answer);

/* Sends a request on behalf of the server: no permission is checked, here or at the leader of a
 * pair.  The caller sets relay->on_answer.  After NOMEM, nothing was sent. */
enum err loopback_ask_as_server(struct loop *loop, const struct server_config *server,
				enum loopback_request kind, const ProtobufCMessage *request,
				struct call_relay *relay);
/* Whether loopback_ask_as_server() made the call, here or at the other member of a pair. */
bool loopback_is_from_server(const struct call *call);

/* The error that has this text, or ERR_STORAGE for an unknown text. */
enum err loopback_error(const char *text);
/* Whether the request itself or its sender was refused, so that repeating it is pointless. */
bool loopback_is_invalid(enum err e);

/* Starts a watch.  The call must not have ended. */
void loopback_watch(struct loopback *client, const struct watch_spec *spec,
		    loopback_event_fn *on_event, void (*on_watch_end)(struct loopback *client));
void loopback_stop_watch(struct loopback *client);
/* Call this from the method's on_writable(). */
void loopback_resume(struct loopback *client);

static inline struct bytes loopback_bytes(ProtobufCBinaryData data)
{
	return bytes_of(data.data, data.len);
}

static inline ProtobufCBinaryData loopback_binary(struct bytes bytes)
{
	return (ProtobufCBinaryData){bytes.size, (uint8_t *)(uintptr_t)bytes.data};
}

#endif
