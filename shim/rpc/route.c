/* SPDX-License-Identifier: Apache-2.0 */
/* route.c - authorizes each request, decides which member answers it, and runs its handler.
 *
 * Most requests go straight to the handler.  The others wait in one of these queues:
 *
 *   HELD            there is no leader, a write is stalled, or a merge is unfinished
 *   AWAY            the request was forwarded to the leader
 *   ASKING, ASKED   the read waits for confirmation that the leader still leads
 *   EARLY           the request waits until a revision is visible on this member
 *
 * A request moves from HELD to AWAY or ASKING, and from there through EARLY to its answer.
 *
 * Clients use linearizable reads as health checks, above all the kube-apiserver.  Such reads
 * therefore wait while a write is stalled, although they need no disk.  etcd does the same. */
#include "shim/rpc/audit_client.h"
#include "shim/rpc/dispatch.h"
#include "shim/rpc/loopback_client.h"
#include "shim/rpc/readers.h"
#include "shim/rpc/way.h"

#include "api/reader.h"
#include "shim/base/utf8.h"

#include <assert.h>
#include <stdlib.h>

#define TICK_MS 50 /* the interval for timeouts and retries */

struct pending_request {
	struct lead_request out;
	struct list node; /* in one of the queues; unlinked after a forwarded request times out */
	struct call *call;
	enum rpc_answers answers;
	struct bytes message; /* owned by the call; for a stream, a copy after this struct */
	int64_t since_ns;
	int64_t revision; /* must be visible on this member before the request continues */
	bool is_answered; /* the leader has answered, with the following fields */
	enum status status;
	const char *text;     /* in the call's arena */
	struct buffer answer; /* when status is OK */
};

/* --- creation and completion ------------------------------------------------------------------ */

static void pending_free(struct pending_request *pending)
{
	struct call *call = pending->call;

	list_remove(&pending->node);
	buffer_fini(&pending->answer);
	free(pending);
	call_release(call);
}

static void fail(struct pending_request *pending, enum err e)
{
	call_fail(pending->call, e);
	pending_free(pending);
}

/* Pauses a stream and copies its message, which is freed when the handler returns. */
static struct pending_request *pending_new(struct call *call, struct bytes message,
					   enum rpc_answers answers)
{
	bool is_stream = call_method(call)->kind == METHOD_BIDI_STREAM;
	size_t copied_bytes = is_stream ? message.size : 0;
	struct pending_request *pending = malloc(sizeof(*pending) + copied_bytes);

	if (!pending) {
		call_fail(call, fault(ERR_NOMEM, "a queued request"));
		return NULL;
	}
	*pending = (struct pending_request){
		.call = call,
		.answers = answers,
		.message = message,
		.since_ns = clock_now_ns(&clock_system),
		.answer = BUFFER_INIT(ANSWER_BYTES_MAX),
	};
	list_init(&pending->node);
	call_hold(call);
	if (is_stream) {
		if (message.size)
			memcpy(pending + 1, message.data, message.size);
		pending->message.data = (const uint8_t *)(pending + 1);
		call_set_held(call, message.size);
		call_set_busy(call, true);
	}
	return pending;
}

/* Runs the handler, or sends the leader's answer. */
static void finish(struct pending_request *pending)
{
	struct call *call = pending->call;

	if (call_is_ended(call)) {
		pending_free(pending);
		return;
	}
	if (call_method(call)->kind == METHOD_BIDI_STREAM) {
		call_set_held(call, 0);
		call_set_busy(call, false);
	}
	if (!pending->is_answered)
		dispatch_run(call, pending->message);
	else if (pending->status != STATUS_OK)
		call_finish(call, pending->status, pending->text);
	else if (call_method(call)->kind == METHOD_BIDI_STREAM)
		call_send(call, &pending->answer);
	else
		call_reply(call, &pending->answer);
	pending_free(pending);
}

/* --- queues ----------------------------------------------------------------------------------- */

static void decide(struct pending_request *pending);

static void wait_before(struct list *node, struct pending_request *pending)
{
	struct rpc_errands *queues = &rpc_of(pending->call)->errands;

	list_remove(&pending->node);
	list_append(node, &pending->node);
	if (!queues->ticker.loop)
		loop_timer_start(call_loop(pending->call), &queues->ticker, TICK_MS, TICK_MS);
}

static void wait_in(enum rpc_place place, struct pending_request *pending)
{
	wait_before(&rpc_of(pending->call)->errands.places[place], pending);
}

static struct pending_request *first_of(const struct list *list)
{
	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): a request is unlinked before it is freed */
	return list_is_empty(list) ? NULL : container_of(list->next, struct pending_request, node);
}

/* Moves all entries to ret_list, so that requests that are queued again meanwhile are not processed
 * twice. */
static void take_all(struct list *from, struct list *ret_list)
{
	list_init(ret_list);
	if (list_is_empty(from))
		return;
	*ret_list = *from;
	ret_list->next->prev = ret_list;
	ret_list->prev->next = ret_list;
	list_init(from);
}

static void decide_held(struct rpc_server *server)
{
	struct list all;

	take_all(&server->errands.places[RPC_HELD], &all);
	while (!list_is_empty(&all))
		decide(first_of(&all));
}

/* Fails the requests that have timed out.  A forwarded request is only unlinked here: the pair
 * still has it, and on_done() frees it. */
static void expire(struct list *place, int64_t before_ns, bool is_forwarded)
{
	list_for_each_safe (node, after, place) {
		struct pending_request *pending = container_of(node, struct pending_request, node);

		if (pending->since_ns > before_ns && !call_is_ended(pending->call))
			continue;
		call_fail(pending->call, ERR_TIMEOUT);
		if (is_forwarded)
			list_remove(&pending->node);
		else
			pending_free(pending);
	}
}

static void on_tick(struct loop_timer *timer)
{
	struct rpc_server *server = container_of(timer, struct rpc_server, errands.ticker);
	int64_t now_ns = clock_now_ns(&clock_system);
	struct list *places = server->errands.places;
	bool is_empty = true;

	for (enum rpc_place place = 0; place < RPC_PLACES; place++)
		expire(&places[place], now_ns - server->config.request_timeout_ms * NS_PER_MS,
		       place == RPC_AWAY);
	decide_held(server);
	for (enum rpc_place place = 0; place < RPC_PLACES; place++)
		is_empty = is_empty && list_is_empty(&places[place]);
	if (is_empty)
		loop_timer_stop(timer);
}

/* --- waiting for a revision ------------------------------------------------------------------- */

static void finish_visible(struct rpc_server *server)
{
	struct list *early = &server->errands.places[RPC_EARLY];
	struct pending_request *first;

	while ((first = first_of(early)) && first->revision <= store_head(server->config.store))
		finish(first);
	atomic_store(&server->errands.is_early, !list_is_empty(early));
}

static void on_head_moved(struct loop_task *task)
{
	struct rpc_server *server = container_of(task, struct rpc_server, errands.shown);

	atomic_store(&server->errands.is_posted, false);
	finish_visible(server);
}

void rpc_route_head_moved(struct rpc_server *server) /* on the writer's thread */
{
	struct rpc_errands *queues = &server->errands;

	if (atomic_load(&queues->is_early) && !atomic_exchange(&queues->is_posted, true))
		loop_post(queues->loop, &queues->shown);
}

/* Keeps the queue sorted by revision.  Requests mostly arrive in that order. */
static void finish_when_visible(struct pending_request *pending, int64_t revision)
{
	struct rpc_server *server = rpc_of(pending->call);
	struct list *early = &server->errands.places[RPC_EARLY];
	struct list *before = early->prev;

	pending->revision = revision;
	if (revision <= store_head(server->config.store)) {
		finish(pending);
		return;
	}
	while (before != early &&
	       container_of(before, struct pending_request, node)->revision > revision)
		before = before->prev;
	wait_before(before->next, pending);
	server->errands.loop = call_loop(pending->call);
	/* The writer advances the head and then reads this flag.  Setting the flag before reading
	 * the head therefore cannot miss a wake-up. */
	atomic_store(&server->errands.is_early, true);
	finish_visible(server);
}

/* --- confirming the leader for reads ---------------------------------------------------------- */

static void confirm_leader(struct rpc_server *server)
{
	struct rpc_errands *queues = &server->errands;

	if (queues->is_asking || list_is_empty(&queues->places[RPC_ASKING]))
		return;
	take_all(&queues->places[RPC_ASKING], &queues->places[RPC_ASKED]);
	queues->is_asking = true;
	server->config.lead.confirm(server->config.lead.context);
}

void rpc_lead_confirmed(struct rpc_server *server, enum err e, int64_t revision)
{
	struct rpc_errands *queues = &server->errands;
	struct list all;

	assert(queues->is_asking);
	queues->is_asking = false;
	take_all(&queues->places[RPC_ASKED], &all);
	while (!list_is_empty(&all)) {
		if (e)
			wait_in(RPC_HELD, first_of(&all));
		else
			finish_when_visible(first_of(&all), revision);
	}
	confirm_leader(server);
}

/* --- forwarding ------------------------------------------------------------------------------- */

/* Copies the leader's response, but replaces its header with this member's.  ret_revision: the
 * revision in the leader's header. */
static enum err take_answer(struct pending_request *pending, int64_t *ret_revision)
{
	struct reader reader = reader_of(pending->out.answer);
	struct wire_header header = rpc_header(rpc_of(pending->call), 0);
	struct buffer *out = &pending->answer;
	struct field field;
	struct bytes rest;
	size_t size;

	if (!reader_next(&reader, &field) || field.number != 1 || field.type != FIELD_BYTES)
		return ERR_MALFORMED; /* The response has no header. */
	rest = bytes_of(reader.at, (size_t)(reader.end - reader.at));
	header.revision = (int64_t)reader_find(field.bytes, 3, FIELD_VARINT).value;
	size = wire_header_size(&header);
	if (!buffer_reserve(out, pb_message_size(1, size) + rest.size))
		return fault(ERR_NOMEM, "a response from the leader");
	out->size = (size_t)(wire_put_header(pb_put_message(buffer_end(out), 1, size), &header) -
			     buffer_end(out));
	*ret_revision = header.revision;
	return buffer_append(out, rest) ? ERR_OK : ERR_NOMEM;
}

static void take_refusal(struct pending_request *pending)
{
	size_t size = strlen(pending->out.text) + 1;
	char *text = arena_alloc(call_arena(pending->call), size);

	if (text)
		memcpy(text, pending->out.text, size);
	pending->text = text;
}

static void on_done(struct lead_request *out, enum lead_outcome outcome)
{
	struct pending_request *pending = container_of(out, struct pending_request, out);
	int64_t revision = out->revision;
	enum err e = outcome == LEAD_UNKNOWN ? ERR_TIMEOUT : ERR_OK;

	if (call_is_ended(pending->call)) {
		pending_free(pending);
		return;
	}
	if (outcome == LEAD_UNSENT) {
		wait_in(RPC_HELD, pending);
		return;
	}
	if (!e)
		audit_client_forwarded(pending->call);
	pending->is_answered = true;
	pending->status = out->status;
	if (!e && out->status == STATUS_OK)
		e = take_answer(pending, &revision);
	else if (!e)
		take_refusal(pending);
	if (e) /* the leader may have committed it, so this must not look like a refusal */
		fail(pending, ERR_TIMEOUT);
	else
		finish_when_visible(pending, revision);
}

static void forward(struct pending_request *pending)
{
	const struct lead_port *lead = &rpc_of(pending->call)->config.lead;

	pending->out = (struct lead_request){
		.method = call_method(pending->call),
		.message = pending->message,
		.peer = call_peer(pending->call),
		.done = on_done,
	};
	/* The certificate is not forwarded.  An empty name tells the leader that the client had
	 * one. */
	if (pending->out.peer.certificate && !pending->out.peer.common_name)
		pending->out.peer.common_name = "";
	pending->out.peer.certificate = NULL;
	open_access_track(pending->call, pending->message);
	wait_in(RPC_AWAY, pending);
	lead->forward(lead->context, &pending->out);
}

/* --- routing ---------------------------------------------------------------------------------- */

static void take(struct pending_request *pending, enum way way)
{
	switch (way) {
	case WAY_RUN:
		finish(pending);
		break;
	case WAY_HOLD:
		wait_in(RPC_HELD, pending);
		break;
	case WAY_ASK:
		wait_in(RPC_ASKING, pending);
		confirm_leader(rpc_of(pending->call));
		break;
	case WAY_FORWARD:
		forward(pending);
		break;
	}
}

static void decide(struct pending_request *pending)
{
	take(pending, way_choose(pending->call, pending->answers));
}

void rpc_lead_changed(struct rpc_server *server)
{
	decide_held(server);
}

/* Serves a request that the other member forwarded.  It needs no confirmation, because it comes
 * from the member that would confirm, and it is never forwarded back. */
static void serve_relayed(struct call *call, struct bytes message, enum way way)
{
	if (way == WAY_ASK)
		dispatch_run(call, message);
	else
		call_relay_decline(call, ERR_NOT_LEADER);
}

static void serve_later(struct call *call, struct bytes message, enum rpc_answers answers,
			enum way way)
{
	struct pending_request *pending;

	if (call_is_relayed(call) && !loopback_is_own(call)) {
		serve_relayed(call, message, way);
		return;
	}
	if (answers == ANSWERS_WRITE && !audit_client_begin(call, message))
		return;
	pending = pending_new(call, message, answers);
	if (pending)
		take(pending, way);
}

void rpc_serve(struct call *call, struct bytes message)
{
	const struct rpc_route *route = call_method(call)->about;
	const char *version = call_metadata(call, "client-api-version");
	enum rpc_answers answers = route->answers;
	enum err e = readers_check(call, message);
	enum way way;

	if (version && !utf8_is_valid(bytes_of_string(version))) {
		call_finish(call, STATUS_INVALID_ARGUMENT,
			    "etcdserver: invalid client api version");
		return;
	}
	if (e) {
		dispatch_refuse(call, message, e);
		return;
	}
	way = way_choose(call, answers);
	if (way != WAY_RUN && answers == ANSWERS_LEVEL && way_is_serializable(message)) {
		answers = ANSWERS_SHOWN;
		way = way_choose(call, answers);
	}
	if (way == WAY_RUN)
		dispatch_run(call, message);
	else
		serve_later(call, message, answers, way);
}

void rpc_serve_again(struct call *call)
{
	const struct method *method = call_method(call);

	if (method->kind != METHOD_UNARY) { /* a stream's message is already freed */
		call_fail(call, ERR_TIMEOUT);
		return;
	}
	memset(call_state(call), 0, method->state_bytes);
	serve_later(call, call_request(call), ((const struct rpc_route *)method->about)->answers,
		    WAY_HOLD);
}

void rpc_route_init(struct rpc_errands *queues)
{
	for (enum rpc_place place = 0; place < RPC_PLACES; place++)
		list_init(&queues->places[place]);
	queues->shown.fn = on_head_moved;
	queues->ticker.fn = on_tick;
}
