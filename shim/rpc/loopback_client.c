/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/rpc/recipe.h"

#include "shim/base/limits.h"
#include "shim/net/call_ask.h"

#include <assert.h>

#define ITEMS_PER_TURN 256 /* then others get their turn */

/* Marks the server's own requests.  The address of a client comes from its socket and never has
 * this form.  A member passes the address on when it forwards a request to the leader. */
#define SERVER_ADDRESS "kedge"

/* The rows of the method table once more, as requests of the server's own. */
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
	[RECIPE_RANGE] = {OWN("KV", "Range", kv_range, ANSWERS_LEVEL, 0, NULL),
			  &etcdserverpb__range_response__descriptor},
	[RECIPE_DELETE] = {OWN_WRITE("KV", "DeleteRange", kv_delete_range),
			   &etcdserverpb__delete_range_response__descriptor},
	[RECIPE_TXN] = {OWN_WRITE("KV", "Txn", kv_txn), &etcdserverpb__txn_response__descriptor},
	[RECIPE_GRANT] = {OWN_WRITE("Lease", "LeaseGrant", lease_grant),
			  &etcdserverpb__lease_grant_response__descriptor},
	[RECIPE_REVOKE] = {OWN_WRITE("Lease", "LeaseRevoke", lease_revoke),
			   &etcdserverpb__lease_revoke_response__descriptor},
};

bool recipe_is_own(const struct call *call)
{
	const struct method *method = call_method(call);

	for (size_t i = 0; i < sizeof(requests) / sizeof(requests[0]); i++)
		if (method == &requests[i].method)
			return true;
	return false;
}

bool recipe_is_from_server(const struct call *call)
{
	return call_is_relayed(call) && !strcmp(call_peer(call).address, SERVER_ADDRESS);
}

enum err recipe_error(const char *text)
{
	for (enum err e = ERR_OK + 1; e < ERR_COUNT; e++)
		if (!strcmp(text, err_text(e)))
			return e;
	return ERR_STORAGE;
}

bool recipe_is_invalid(enum err e)
{
	enum status status = err_status(e);

	return status == STATUS_INVALID_ARGUMENT || status == STATUS_NOT_FOUND ||
	       status == STATUS_PERMISSION_DENIED || status == STATUS_UNAUTHENTICATED;
}

/* --- requests --------------------------------------------------------------------------------- */

static void take_answer(struct recipe *recipe, recipe_answer_fn *on_answer, struct bytes message)
{
	struct arena arena;
	struct codec codec = CODEC_INIT(&arena);
	ProtobufCMessage *answer;
	enum err e;

	arena_init(&arena, CALL_ARENA_BYTES_MAX);
	e = codec_unpack(&codec, recipe->answer_type, message, &answer);
	if (e)
		recipe->on_failure(recipe, err_text(e));
	else
		on_answer(recipe, answer);
	arena_fini(&arena);
}

static void on_relay_answer(struct call_relay *relay, enum status status, const char *text,
			    struct buffer *message)
{
	struct recipe *recipe = container_of(relay, struct recipe, relay);
	struct call *call = recipe->call;
	recipe_answer_fn *on_answer = recipe->on_answer;

	recipe->on_answer = NULL;
	if (status == STATUS_OK)
		take_answer(recipe, on_answer, buffer_bytes(message));
	else
		recipe->on_failure(recipe, text);
	call_release(call);
}

static bool pack(const ProtobufCMessage *request, struct buffer *packed)
{
	if (!buffer_reserve(packed, protobuf_c_message_get_packed_size(request) + 1))
		return false;
	packed->size = protobuf_c_message_pack(request, buffer_end(packed));
	return true;
}

enum err recipe_ask_as_server(struct loop *loop, const struct server_config *server,
			      enum recipe_request kind, const ProtobufCMessage *request,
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

void recipe_ask(struct recipe *recipe, enum recipe_request kind, const ProtobufCMessage *request,
		recipe_answer_fn *on_answer)
{
	struct buffer packed = BUFFER_INIT(ANSWER_BYTES_MAX);
	enum err e = ERR_NOMEM;

	assert(!recipe->on_answer && !recipe->stream);
	if (pack(request, &packed)) {
		recipe->on_answer = on_answer;
		recipe->answer_type = requests[kind].answer_type;
		recipe->relay = (struct call_relay){
			.method = &requests[kind].method,
			.message = buffer_bytes(&packed),
			.on_answer = on_relay_answer,
		};
		call_hold(recipe->call);
		e = call_ask(recipe->call, &recipe->relay);
	}
	buffer_fini(&packed);
	if (!e)
		return;
	if (recipe->on_answer)
		call_release(recipe->call);
	recipe->on_answer = NULL;
	recipe->on_failure(recipe, err_text(e));
}

/* --- keys ------------------------------------------------------------------------------------- */

static void release_if_over(struct recipe *recipe)
{
	if (!recipe->is_holding || !call_is_ended(recipe->call) || recipe->stream ||
	    recipe->is_turn_due || atomic_load(&recipe->is_posted))
		return;
	recipe->is_holding = false;
	call_release(recipe->call);
}

void recipe_listen_no_more(struct recipe *recipe)
{
	hub_stream_close(recipe->stream); /* no wake-up comes after this */
	recipe->stream = NULL;
	call_set_held(recipe->call, 0);
}

static void go_on_later(struct recipe *recipe)
{
	if (recipe->is_turn_due)
		return;
	recipe->is_turn_due = true;
	loop_later(call_loop(recipe->call), &recipe->turn);
}

/* False: that was enough. */
static bool hear(struct recipe *recipe, const struct hub_item *item)
{
	for (size_t i = 0; i < item->match_count; i++) {
		const struct hub_match *match = &item->matches[i];
		size_t at = hub_match_next(item, match, match->first);

		for (; at <= match->last; at = hub_match_next(item, match, at + 1))
			if (!recipe->on_event(recipe, item->header_revision,
					      event_batch_at(match->batch, at)))
				return false;
	}
	return true;
}

/* One item.  False: nothing more for now. */
static bool hear_next(struct recipe *recipe)
{
	struct hub_item item;
	bool more_now = false;
	bool is_enough = false;
	bool from_history;
	enum err e =
		hub_stream_next(recipe->stream, rpc_of(recipe->call)->reader, &item, &more_now);

	if (e == ERR_AGAIN) {
		if (more_now)
			go_on_later(recipe);
		return false;
	}
	if (!e) {
		from_history = item.kind == HUB_EVENTS && item.from_history;
		if (item.kind == HUB_EVENTS)
			is_enough = !hear(recipe, &item);
		else if (item.kind == HUB_CANCELED)
			e = ERR_COMPACTED;
		hub_item_done(&item);
		if (!e && !is_enough && from_history)
			go_on_later(recipe);
		if (!e && !is_enough)
			return !from_history;
	}
	recipe_listen_no_more(recipe);
	if (e)
		recipe->on_failure(recipe, err_text(e));
	else
		recipe->on_heard(recipe);
	return false;
}

void recipe_go_on(struct recipe *recipe)
{
	for (unsigned items = 0; recipe->stream; items++) {
		if (call_is_ended(recipe->call) || call_is_full(recipe->call))
			return;
		if (items == ITEMS_PER_TURN) {
			go_on_later(recipe);
			return;
		}
		if (!hear_next(recipe))
			return;
	}
}

static void on_posted(struct call *call)
{
	struct recipe *recipe = call_state(call);

	atomic_store(&recipe->is_posted, false);
	recipe_go_on(recipe);
	release_if_over(recipe);
}

static void on_turn(struct loop_task *task)
{
	struct recipe *recipe = container_of(task, struct recipe, turn);

	recipe->is_turn_due = false;
	recipe_go_on(recipe);
	release_if_over(recipe);
}

static void on_ready(void *context) /* any thread, under the hub's lock */
{
	struct recipe *recipe = context;

	if (!atomic_exchange(&recipe->is_posted, true))
		call_post(recipe->call, on_posted);
}

void recipe_listen(struct recipe *recipe, struct bytes key, struct bytes end, int64_t revision,
		   recipe_event_fn *on_event, void (*on_heard)(struct recipe *recipe))
{
	const struct watch_spec spec = {.key = key, .end = end, .start_revision = revision};
	enum err e;

	assert(!recipe->stream && !recipe->on_answer && !call_is_ended(recipe->call));
	if (!recipe->is_holding)
		call_hold(recipe->call);
	recipe->is_holding = true;
	recipe->on_event = on_event;
	recipe->on_heard = on_heard;
	e = hub_stream_open(rpc_of(recipe->call)->config.hub, on_ready, recipe, &recipe->stream);
	if (!e) {
		e = hub_watch(recipe->stream, &spec);
		call_set_held(recipe->call, hub_stream_bytes(recipe->stream));
		if (e)
			recipe_listen_no_more(recipe);
	}
	if (e)
		recipe->on_failure(recipe, err_text(e));
	else
		go_on_later(recipe);
}

/* --- life ------------------------------------------------------------------------------------- */

void recipe_refuse(struct recipe *recipe, const char *text)
{
	call_finish(recipe->call, STATUS_UNKNOWN, text);
}

void *recipe_begin(struct call *call, const ProtobufCMessageDescriptor *type, struct bytes message)
{
	struct recipe *recipe = call_state(call);
	void *request = rpc_take_request(call, type, message);

	if (!request)
		return NULL;
	recipe->call = call;
	recipe->on_failure = recipe_refuse;
	recipe->turn.fn = on_turn;
	return request;
}

void recipe_end(struct recipe *recipe)
{
	if (!recipe->call)
		return; /* it never began */
	if (recipe->stream)
		recipe_listen_no_more(recipe);
	release_if_over(recipe);
}
