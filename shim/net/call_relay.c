/* SPDX-License-Identifier: Apache-2.0 */
/* call_relay.c - calls without a connection: forwarded requests, JSON requests, and loopback
 * requests. */
#include "shim/net/h2_internal.h"

#include <assert.h>
#include <openssl/x509.h>
#include <stdio.h>
#include <stdlib.h>

/* Allocated in the call's arena. */
struct call_way {
	struct call *call;
	struct call_relay *relay; /* NULL after the call is answered */
	struct call_peer peer;	  /* holds a reference to the certificate */
	bool is_own;
	bool is_stream;
	bool is_due; /* `turn` is scheduled, and holds the call */
	struct loop_task turn;
};

static void on_turn(struct loop_task *task)
{
	struct call_way *way = container_of(task, struct call_way, turn);
	struct call *call = way->call;
	bool is_end = call->due & DUE_END;

	way->is_due = false;
	if (is_end) {
		X509_free(way->peer.certificate);
		way->peer.certificate = NULL;
	}
	call_run_due(call);
	if (is_end)
		call_release(call);
	call_release(call);
}

void call_relay_due(struct call *call)
{
	struct call_way *way = call->way;

	if (way->is_due || call->is_over)
		return;
	way->is_due = true;
	call_hold(call);
	loop_soon(call->loop, &way->turn);
}

struct call_peer call_relay_peer(const struct call *call)
{
	return call->way->peer;
}

bool call_is_relayed(const struct call *call)
{
	return call->way && !call->way->is_own;
}

static void describe_message(const struct call *call, bool sent)
{
	const struct server_config *server = call->server;

	if (call->way->is_own && server->on_message)
		server->on_message(server->handler_context, call->method, sent);
}

static void keep_text_for_observer(struct call *call, const char *text)
{
	const char *copy =
		call->observer && text ? arena_text(&call->arena, bytes_of_string(text)) : NULL;

	if (copy)
		call->status_text = copy;
}

void call_relay_answer(struct call *call, enum status status, const char *text,
		       struct buffer *message)
{
	struct call_relay *relay = call->way->relay;
	struct buffer none = BUFFER_INIT(0);

	if (call->phase == CALL_OPEN) {
		assert(relay);
		call->way->relay = NULL;
		relay->call = NULL;
		if (status == STATUS_OK && !call->way->is_stream)
			describe_message(call, true);
		keep_text_for_observer(call, text);
		call_end(call, status);
		relay->on_answer(relay, status, text ? text : "", message ? message : &none);
	}
	if (message)
		buffer_fini(message);
}

void call_relay_decline(struct call *call, enum err e)
{
	if (call->way->relay)
		call->way->relay->is_declined = true;
	call_fail(call, e);
}

bool call_relay_send(struct call *call, struct buffer *message)
{
	struct call_relay *relay = call->way->relay;

	if (!call->way->is_stream)
		return false;
	if (call->phase == CALL_OPEN) {
		call->unsent_bytes += message->size;
		call->was_full |= call_is_full(call);
		describe_message(call, true);
		relay->on_message(relay, message);
	}
	buffer_fini(message);
	return true;
}

void call_relay_taken(struct call_relay *relay)
{
	struct call *call = relay->call;

	if (!call)
		return;
	call->unsent_bytes = 0;
	if (call->was_full || call->awaits_sent)
		call_mark_due(call, DUE_WRITABLE);
	call->was_full = false;
	call_mark_due(call, DUE_INPUT);
}

void call_relay_cancel(struct call_relay *relay, enum status status, const char *text)
{
	if (relay->call)
		call_relay_answer(relay->call, status, text, NULL);
}

/* Delivers the next request message, or the end of the requests. */
static void take_next(struct call *call, struct call_relay *relay)
{
	struct buffer message = BUFFER_INIT(INT32_MAX);
	/* Read first, because a handler that answers frees the relay. */
	bool is_stream = relay->next != NULL;

	if (is_stream && relay->next(relay, &message)) {
		describe_message(call, false);
		call->method->on_message(call, buffer_bytes(&message));
	} else {
		call->is_half_closed = true;
		if (is_stream && call->method->on_half_close)
			call->method->on_half_close(call);
		if (!is_stream) {
			describe_message(call, false);
			call->method->on_message(call, call->request);
		}
	}
	buffer_fini(&message);
}

#define TURN_MESSAGES 64

void call_relay_resume(struct call *call)
{
	int left = TURN_MESSAGES;

	while (call->phase == CALL_OPEN && !call->is_half_closed && !call->is_busy &&
	       !call_is_full(call)) {
		if (!left--) {
			call_mark_due(call, DUE_INPUT);
			return;
		}
		take_next(call, call->way->relay);
	}
}

void call_relay_source(struct call *call, uint64_t message_bytes, const struct call_source *source)
{
	size_t bytes_max = call->way->relay ? call->way->relay->answer_bytes_max : 0;
	struct buffer all = BUFFER_INIT(INT32_MAX);
	char text[128];
	enum err e;

	if (bytes_max && message_bytes > bytes_max) {
		if (source->close)
			source->close(source->context);
		snprintf(text, sizeof(text),
			 "kedge: the response has %llu bytes, but the limit is %zu. Request less "
			 "data, or use gRPC",
			 (unsigned long long)message_bytes, bytes_max);
		call_relay_answer(call, STATUS_RESOURCE_EXHAUSTED, text, NULL);
		return;
	}
	e = message_bytes <= all.bytes_max && buffer_reserve(&all, (size_t)message_bytes)
		    ? ERR_OK
		    : fault(ERR_NOMEM, "a forwarded response");

	while (!e && all.size < message_bytes)
		e = source->produce(source->context, &all, (size_t)message_bytes - all.size);
	if (source->close)
		source->close(source->context);
	call_relay_answer(call, err_status(e), err_text(e), &all);
}

static char *copy_text(struct arena *arena, const char *text)
{
	return text ? arena_text(arena, bytes_of_string(text)) : NULL;
}

/* Returns false if there is not enough memory. */
static bool relayed_fill(struct call *call, struct call_relay *relay)
{
	struct arena *arena = &call->arena;
	struct call_way *way = arena_calloc(arena, 1, sizeof(*way));
	uint8_t *message = arena_alloc(arena, relay->message.size + 1);

	call->method = relay->method;
	call->state = arena_calloc(arena, 1, relay->method->state_bytes + 1);
	if (!way || !message || !call->state)
		return false;
	if (relay->message.size)
		memcpy(message, relay->message.data, relay->message.size);
	call->request = bytes_of(message, relay->message.size);
	*way = (struct call_way){
		.call = call,
		.relay = relay,
		.peer = {.address = copy_text(arena, relay->peer.address),
			 .common_name = copy_text(arena, relay->peer.common_name),
			 .token = copy_text(arena, relay->peer.token),
			 .by_gateway = relay->peer.by_gateway},
		.is_own = relay->is_own,
		.is_stream = relay->on_message,
		.turn = {.fn = on_turn},
	};
	call->way = way;
	if (!way->peer.address || (!way->peer.common_name && relay->peer.common_name) ||
	    (!way->peer.token && relay->peer.token))
		return false;
	way->peer.certificate = relay->peer.certificate;
	if (way->peer.certificate)
		X509_up_ref(way->peer.certificate);
	return true;
}

/* Reports the start of the call, as call_serve() does for a call on a connection. */
static void report_start(struct call *call)
{
	const struct server_config *server = call->server;

	call->started_ns = clock_now_ns(&clock_system);
	call->is_started = true;
	if (server->on_call_started)
		server->on_call_started(server->handler_context, call->method);
}

enum err call_relay(struct loop *loop, const struct server_config *server, struct call_relay *relay)
{
	struct call *call = call_alloc(loop, server);

	if (!call)
		return fault(ERR_NOMEM, "a forwarded request");
	call->phase = CALL_OPEN;
	call->is_opened = true;
	if (!relayed_fill(call, relay)) {
		call->way = NULL;
		call_release(call);
		return fault(ERR_NOMEM, "a forwarded request of %zu bytes", relay->message.size);
	}
	call_recount(call);
	relay->call = call;
	if (relay->is_own)
		report_start(call);
	if (call->method->on_open)
		call->method->on_open(call);
	if (call->phase != CALL_OPEN)
		return ERR_OK;
	if (relay->on_message) {
		call_mark_due(call, DUE_INPUT);
		return ERR_OK;
	}
	describe_message(call, false);
	call->method->on_message(call, call->request);
	return ERR_OK;
}
