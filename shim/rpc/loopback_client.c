/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/rpc/loopback_client.h"

#include "shim/base/limits.h"
#include "shim/net/call_ask.h"

#include <assert.h>

#define ITEMS_PER_TURN 256 /* before the loop serves other calls */

/* Marks the server's own requests.  The address of a client comes from its socket and never has
 * this form.  A member passes the address on when it forwards a request to the leader. */
#define SERVER_ADDRESS "kedge"

/* Copies of the entries in the method table.  Their addresses identify loopback requests. */
#define OWN(service_, name_, handler, who, state, end)                                             \
	{                                                                                          \
		.service = "etcdserverpb." service_, .name = (name_), .kind = METHOD_UNARY,        \
		.state_bytes = (state), .on_message = rpc_serve, .on_end = (end),                  \
		.about = &(const struct rpc_route)                                                 \
		{                                                                                  \
			(handler), (who), NEEDS_HANDLER                                            \
		}                                                                                  \
	}
#define OWN_WRITE(service_, name_, handler)                                                        \
	OWN(service_, name_, handler, ANSWERS_WRITE, sizeof(struct rpc_write), rpc_write_end)

static const struct {
	struct method method;
	const ProtobufCMessageDescriptor *answer_type;
} requests[] = {
	[LOOPBACK_RANGE] = {OWN("KV", "Range", kv_range, ANSWERS_LEVEL, 0, NULL),
			    &etcdserverpb__range_response__descriptor},
	[LOOPBACK_DELETE] = {OWN_WRITE("KV", "DeleteRange", kv_delete_range),
			     &etcdserverpb__delete_range_response__descriptor},
	[LOOPBACK_TXN] = {OWN_WRITE("KV", "Txn", kv_txn), &etcdserverpb__txn_response__descriptor},
	[LOOPBACK_GRANT] = {OWN_WRITE("Lease", "LeaseGrant", lease_grant),
			    &etcdserverpb__lease_grant_response__descriptor},
	[LOOPBACK_REVOKE] = {OWN_WRITE("Lease", "LeaseRevoke", lease_revoke),
			     &etcdserverpb__lease_revoke_response__descriptor},
};

bool loopback_is_own(const struct call *call)
{
	const struct method *method = call_method(call);

	for (size_t i = 0; i < sizeof(requests) / sizeof(requests[0]); i++)
		if (method == &requests[i].method)
			return true;
	return false;
}

bool loopback_is_from_server(const struct call *call)
{
	return call_is_relayed(call) && !strcmp(call_peer(call).address, SERVER_ADDRESS);
}

enum err loopback_error(const char *text)
{
	for (enum err e = ERR_OK + 1; e < ERR_COUNT; e++)
		if (!strcmp(text, err_text(e)))
			return e;
	return ERR_STORAGE;
}

bool loopback_is_invalid(enum err e)
{
	enum status status = err_status(e);

	return status == STATUS_INVALID_ARGUMENT || status == STATUS_NOT_FOUND ||
	       status == STATUS_PERMISSION_DENIED || status == STATUS_UNAUTHENTICATED;
}

/* --- requests --------------------------------------------------------------------------------- */

static void take_answer(struct loopback *client, loopback_answer_fn *on_answer,
			struct bytes message)
{
	struct arena arena;
	struct codec codec = CODEC_INIT(&arena);
	ProtobufCMessage *answer;
	enum err e;

	arena_init(&arena, CALL_ARENA_BYTES_MAX);
	e = codec_unpack(&codec, client->answer_type, message, &answer);
	if (e)
		client->on_failure(client, err_text(e));
	else
		on_answer(client, answer);
	arena_fini(&arena);
}

static void on_relay_answer(struct call_relay *relay, enum status status, const char *text,
			    struct buffer *message)
{
	struct loopback *client = container_of(relay, struct loopback, relay);
	struct call *call = client->call;
	loopback_answer_fn *on_answer = client->on_answer;

	client->on_answer = NULL;
	if (status == STATUS_OK)
		take_answer(client, on_answer, buffer_bytes(message));
	else
		client->on_failure(client, text);
	call_release(call);
}

static bool pack(const ProtobufCMessage *request, struct buffer *packed)
{
	if (!buffer_reserve(packed, protobuf_c_message_get_packed_size(request) + 1))
		return false;
	packed->size = protobuf_c_message_pack(request, buffer_end(packed));
	return true;
}

enum err loopback_ask_as_server(struct loop *loop, const struct server_config *server,
				enum loopback_request kind, const ProtobufCMessage *request,
				struct call_relay *relay)
{
	struct buffer packed = BUFFER_INIT(ANSWER_BYTES_MAX);
	enum err e = ERR_NOMEM;

	if (pack(request, &packed)) {
		relay->method = &requests[kind].method;
		relay->message = buffer_bytes(&packed);
		relay->peer = (struct call_peer){.address = SERVER_ADDRESS};
		e = call_relay(loop, server, relay);
	}
	buffer_fini(&packed);
	return e;
}

void loopback_ask(struct loopback *client, enum loopback_request kind,
		  const ProtobufCMessage *request, loopback_answer_fn *on_answer)
{
	struct buffer packed = BUFFER_INIT(ANSWER_BYTES_MAX);
	enum err e = ERR_NOMEM;

	assert(!client->on_answer && !client->stream);
	if (pack(request, &packed)) {
		client->on_answer = on_answer;
		client->answer_type = requests[kind].answer_type;
		client->relay = (struct call_relay){
			.method = &requests[kind].method,
			.message = buffer_bytes(&packed),
			.on_answer = on_relay_answer,
		};
		call_hold(client->call);
		e = call_ask(client->call, &client->relay);
	}
	buffer_fini(&packed);
	if (!e)
		return;
	if (client->on_answer)
		call_release(client->call);
	client->on_answer = NULL;
	client->on_failure(client, err_text(e));
}

/* --- watches ---------------------------------------------------------------------------------- */

static void release_if_over(struct loopback *client)
{
	if (!client->is_holding || !call_is_ended(client->call) || client->stream ||
	    client->is_turn_due || atomic_load(&client->is_posted))
		return;
	client->is_holding = false;
	call_release(client->call);
}

void loopback_stop_watch(struct loopback *client)
{
	hub_stream_close(client->stream); /* no wake-up follows */
	client->stream = NULL;
	call_set_held(client->call, 0);
}

static void resume_later(struct loopback *client)
{
	if (client->is_turn_due)
		return;
	client->is_turn_due = true;
	loop_later(call_loop(client->call), &client->turn);
}

/* Delivers the item's events.  Returns false if the callback has ended the watch. */
static bool deliver(struct loopback *client, const struct hub_item *item)
{
	for (size_t i = 0; i < item->match_count; i++) {
		const struct hub_match *match = &item->matches[i];
		size_t at = hub_match_next(item, match, match->first);

		for (; at <= match->last; at = hub_match_next(item, match, at + 1))
			if (!client->on_event(client, item->header_revision,
					      event_batch_at(match->batch, at)))
				return false;
	}
	return true;
}

/* Processes one item of the watch.  Returns false if no more should be processed now. */
static bool deliver_next(struct loopback *client)
{
	struct hub_item item;
	bool more_now = false;
	bool is_finished = false;
	bool from_history;
	enum err e =
		hub_stream_next(client->stream, rpc_of(client->call)->reader, &item, &more_now);

	if (e == ERR_AGAIN) {
		if (more_now)
			resume_later(client);
		return false;
	}
	if (!e) {
		from_history = item.kind == HUB_EVENTS && item.from_history;
		if (item.kind == HUB_EVENTS)
			is_finished = !deliver(client, &item);
		else if (item.kind == HUB_CANCELED)
			e = ERR_COMPACTED;
		hub_item_done(&item);
		if (!e && !is_finished && from_history)
			resume_later(client);
		if (!e && !is_finished)
			return !from_history;
	}
	loopback_stop_watch(client);
	if (e)
		client->on_failure(client, err_text(e));
	else
		client->on_watch_end(client);
	return false;
}

void loopback_resume(struct loopback *client)
{
	for (unsigned items = 0; client->stream; items++) {
		if (call_is_ended(client->call) || call_is_full(client->call))
			return;
		if (items == ITEMS_PER_TURN) {
			resume_later(client);
			return;
		}
		if (!deliver_next(client))
			return;
	}
}

static void on_posted(struct call *call)
{
	struct loopback *client = call_state(call);

	atomic_store(&client->is_posted, false);
	loopback_resume(client);
	release_if_over(client);
}

static void on_turn(struct loop_task *task)
{
	struct loopback *client = container_of(task, struct loopback, turn);

	client->is_turn_due = false;
	loopback_resume(client);
	release_if_over(client);
}

static void on_ready(void *context) /* any thread, under the hub's lock */
{
	struct loopback *client = context;

	if (!atomic_exchange(&client->is_posted, true))
		call_post(client->call, on_posted);
}

void loopback_watch(struct loopback *client, const struct watch_spec *spec,
		    loopback_event_fn *on_event, void (*on_watch_end)(struct loopback *client))
{
	enum err e;

	assert(!client->stream && !client->on_answer && !call_is_ended(client->call));
	if (!client->is_holding)
		call_hold(client->call);
	client->is_holding = true;
	client->on_event = on_event;
	client->on_watch_end = on_watch_end;
	e = hub_stream_open(rpc_of(client->call)->config.hub, on_ready, client, &client->stream);
	if (!e) {
		e = hub_watch(client->stream, spec);
		call_set_held(client->call, hub_stream_bytes(client->stream));
		if (e)
			loopback_stop_watch(client);
	}
	if (e)
		client->on_failure(client, err_text(e));
	else
		resume_later(client);
}

/* --- start and end of the call ---------------------------------------------------------------- */

void loopback_refuse(struct loopback *client, const char *text)
{
	call_finish(client->call, STATUS_UNKNOWN, text);
}

void *loopback_begin(struct call *call, const ProtobufCMessageDescriptor *type,
		     struct bytes message)
{
	struct loopback *client = call_state(call);
	void *request = rpc_take_request(call, type, message);

	if (!request)
		return NULL;
	client->call = call;
	client->on_failure = loopback_refuse;
	client->turn.fn = on_turn;
	return request;
}

void loopback_end(struct loopback *client)
{
	if (!client->call)
		return; /* loopback_begin() failed or never ran */
	if (client->stream)
		loopback_stop_watch(client);
	release_if_over(client);
}
