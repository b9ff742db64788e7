/* SPDX-License-Identifier: Apache-2.0 */
/* route.c - the way of each request: who may ask; who answers; the handler.
 *
 * Most go straight to the handler.  The others become errands, each with a place to wait in:
 *
 *	HELD: nobody leads, or a write hangs
 *	   |--> AWAY: with who leads -----------------> EARLY: until  --> its answer
 *	   |--> ASKING, ASKED: does who leads still --> it is shown   --> the handler
 *
 * Who asks for a linearizable read wants to know whether the server is well, above all the health
 * check of kube-apiserver.  So such reads wait while a write hangs, though they need no disk; etcd
 * lets them wait behind that write, too. */
#include "shim/rpc/audit_client.h"
#include "shim/rpc/dispatch.h"
#include "shim/rpc/readers.h"
#include "shim/rpc/recipe.h"

#include "api/reader.h"
#include "shim/base/utf8.h"

#include <assert.h>
#include <stdlib.h>

#define TICK_MS 50 /* between looks at what waits */

struct errand {
	struct lead_errand out;
	struct list node; /* in one of the server's lists, or by itself when its time was over */
	struct call *call;
	enum rpc_answers answers;
	struct bytes message; /* the call's, or of a stream: behind this struct */
	int64_t since_ns;
	int64_t revision; /* to be shown here before it goes on */
	bool is_answered; /* by another server: */
	enum status status;
	const char *text;     /* in the call's arena */
	struct buffer answer; /* when status is OK */
};

/* --- life ------------------------------------------------------------------------------------- */

static void errand_free(struct errand *errand)
{
	struct call *call = errand->call;

	list_remove(&errand->node);
	buffer_fini(&errand->answer);
	free(errand);
	call_release(call);
}

static void fail(struct errand *errand, enum err e)
{
	call_fail(errand->call, e);
	errand_free(errand);
}

/* A stream's message is gone when its handler returns, and the next one has to wait. */
static struct errand *errand_new(struct call *call, struct bytes message, enum rpc_answers answers)
{
	bool is_stream = call_method(call)->kind == METHOD_BIDI_STREAM;
	size_t copied_bytes = is_stream ? message.size : 0;
	struct errand *errand = malloc(sizeof(*errand) + copied_bytes);

	if (!errand) {
		call_fail(call, fault(ERR_NOMEM, "a queued request"));
		return NULL;
	}
	*errand = (struct errand){
		.call = call,
		.answers = answers,
		.message = message,
		.since_ns = clock_now_ns(&clock_system),
		.answer = BUFFER_INIT(ANSWER_BYTES_MAX),
	};
	list_init(&errand->node);
	call_hold(call);
	if (is_stream) {
		if (message.size)
			memcpy(errand + 1, message.data, message.size);
		errand->message.data = (const uint8_t *)(errand + 1);
		call_set_held(call, message.size);
		call_set_busy(call, true);
	}
	return errand;
}

/* The handler, or the answer of another server. */
static void finish(struct errand *errand)
{
	struct call *call = errand->call;

	if (call_is_ended(call)) {
		errand_free(errand);
		return;
	}
	if (call_method(call)->kind == METHOD_BIDI_STREAM) {
		call_set_held(call, 0);
		call_set_busy(call, false);
	}
	if (!errand->is_answered)
		dispatch_run(call, errand->message);
	else if (errand->status != STATUS_OK)
		call_finish(call, errand->status, errand->text);
	else if (call_method(call)->kind == METHOD_BIDI_STREAM)
		call_send(call, &errand->answer);
	else
		call_reply(call, &errand->answer);
	errand_free(errand);
}

/* --- what waits ------------------------------------------------------------------------------- */

static void decide(struct errand *errand);

static void wait_before(struct list *node, struct errand *errand)
{
	struct rpc_errands *errands = &rpc_of(errand->call)->errands;

	list_remove(&errand->node);
	list_append(node, &errand->node);
	if (!errands->ticker.loop)
		loop_timer_start(call_loop(errand->call), &errands->ticker, TICK_MS, TICK_MS);
}

static void wait_in(enum rpc_place place, struct errand *errand)
{
	wait_before(&rpc_of(errand->call)->errands.places[place], errand);
}

static struct errand *first_of(const struct list *list)
{
	return list_is_empty(list) ? NULL : container_of(list->next, struct errand, node);
}

/* Of a moment: what comes to the list meanwhile is not among them. */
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

/* Who has given an errand away gets it back: until then it stays, without a place. */
static void expire(struct list *place, int64_t before_ns, bool is_away)
{
	list_for_each_safe (node, after, place) {
		struct errand *errand = container_of(node, struct errand, node);

		if (errand->since_ns > before_ns && !call_is_ended(errand->call))
			continue;
		call_fail(errand->call, ERR_TIMEOUT);
		if (is_away)
			list_remove(&errand->node);
		else
			errand_free(errand);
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

/* --- until a revision is shown here --- */

static void show_more(struct rpc_server *server)
{
	struct list *early = &server->errands.places[RPC_EARLY];
	struct errand *first;

	while ((first = first_of(early)) && first->revision <= store_head(server->config.store))
		finish(first);
	atomic_store(&server->errands.is_early, !list_is_empty(early));
}

static void on_shown(struct loop_task *task)
{
	struct rpc_server *server = container_of(task, struct rpc_server, errands.shown);

	atomic_store(&server->errands.is_posted, false);
	show_more(server);
}

void rpc_errands_shown(struct rpc_server *server) /* writer */
{
	struct rpc_errands *errands = &server->errands;

	if (atomic_load(&errands->is_early) && !atomic_exchange(&errands->is_posted, true))
		loop_post(errands->loop, &errands->shown);
}

/* The list is sorted by revision; they mostly come so. */
static void finish_when_shown(struct errand *errand, int64_t revision)
{
	struct rpc_server *server = rpc_of(errand->call);
	struct list *early = &server->errands.places[RPC_EARLY];
	struct list *before = early->prev;

	errand->revision = revision;
	if (revision <= store_head(server->config.store)) {
		finish(errand);
		return;
	}
	while (before != early && container_of(before, struct errand, node)->revision > revision)
		before = before->prev;
	wait_before(before->next, errand);
	server->errands.loop = call_loop(errand->call);
	/* The writer looks at this after it has shown something, we at the head after this. */
	atomic_store(&server->errands.is_early, true);
	show_more(server);
}

/* --- reads, and what else is true of a leader alone --- */

static void ask(struct rpc_server *server)
{
	struct rpc_errands *errands = &server->errands;

	if (errands->is_asking || list_is_empty(&errands->places[RPC_ASKING]))
		return;
	take_all(&errands->places[RPC_ASKING], &errands->places[RPC_ASKED]);
	errands->is_asking = true;
	server->config.lead.confirm(server->config.lead.context);
}

void rpc_lead_confirmed(struct rpc_server *server, enum err e, int64_t revision)
{
	struct rpc_errands *errands = &server->errands;
	struct list all;

	assert(errands->is_asking);
	errands->is_asking = false;
	take_all(&errands->places[RPC_ASKED], &all);
	while (!list_is_empty(&all)) {
		if (e)
			wait_in(RPC_HELD, first_of(&all));
		else
			finish_when_shown(first_of(&all), revision);
	}
	ask(server);
}

/* --- what another server answers --- */

/* Its answer begins with its header, which becomes ours.  ret_revision: the header's. */
static enum err take_answer(struct errand *errand, int64_t *ret_revision)
{
	struct reader reader = reader_of(errand->out.answer);
	struct wire_header header = rpc_header(rpc_of(errand->call), 0);
	struct buffer *out = &errand->answer;
	struct field field, inner;
	struct bytes rest;
	size_t size;

	if (!reader_next(&reader, &field) || field.number != 1 || field.type != FIELD_BYTES)
		return fault(ERR_MALFORMED, "the leader's response has no header");
	rest = bytes_of(reader.at, (size_t)(reader.end - reader.at));
	for (reader = reader_of(field.bytes); reader_next(&reader, &inner);)
		if (inner.number == 3)
			header.revision = (int64_t)inner.value;
	size = wire_header_size(&header);
	if (!buffer_reserve(out, wire_message_size(1, size) + rest.size))
		return fault(ERR_NOMEM, "a response from the leader");
	out->size = (size_t)(wire_put_header(wire_put_message(buffer_end(out), 1, size), &header) -
			     buffer_end(out));
	*ret_revision = header.revision;
	return buffer_append(out, rest) ? ERR_OK : ERR_NOMEM;
}

static void take_refusal(struct errand *errand)
{
	size_t size = strlen(errand->out.text) + 1;
	char *text = arena_alloc(call_arena(errand->call), size);

	if (text)
		memcpy(text, errand->out.text, size);
	errand->text = text;
}

static void on_done(struct lead_errand *out, enum lead_outcome outcome)
{
	struct errand *errand = container_of(out, struct errand, out);
	int64_t revision = out->revision;
	enum err e = outcome == LEAD_UNKNOWN ? ERR_TIMEOUT : ERR_OK;

	if (call_is_ended(errand->call)) {
		errand_free(errand);
		return;
	}
	if (outcome == LEAD_UNSENT) {
		wait_in(RPC_HELD, errand);
		return;
	}
	if (!e)
		audit_client_forwarded(errand->call);
	errand->is_answered = true;
	errand->status = out->status;
	if (!e && out->status == STATUS_OK)
		e = take_answer(errand, &revision);
	else if (!e)
		take_refusal(errand);
	if (e) /* the leader may have committed it, so this must not look like a refusal */
		fail(errand, ERR_TIMEOUT);
	else
		finish_when_shown(errand, revision);
}

static void forward(struct errand *errand)
{
	const struct lead_port *lead = &rpc_of(errand->call)->config.lead;

	errand->out = (struct lead_errand){
		.method = call_method(errand->call),
		.message = errand->message,
		.peer = call_peer(errand->call),
		.done = on_done,
	};
	/* The certificate stays here; what counts there is that there was one. */
	if (errand->out.peer.certificate && !errand->out.peer.common_name)
		errand->out.peer.common_name = "";
	errand->out.peer.certificate = NULL;
	open_access_track(errand->call, errand->message);
	wait_in(RPC_AWAY, errand);
	lead->forward(lead->context, &errand->out);
}

/* --- who answers ------------------------------------------------------------------------------ */

/* What cannot be read is refused by who reads it. */
static bool is_serializable(struct bytes message)
{
	struct reader reader = reader_of(message);
	bool is_serializable = false;
	struct field field;

	while (reader_next(&reader, &field))
		if (field.number == 7 && field.type == FIELD_VARINT)
			is_serializable = field.value;
	return is_serializable || reader.malformed;
}

enum way { WAY_RUN, WAY_HOLD, WAY_ASK, WAY_FORWARD };

static inline enum way way_of(const struct rpc_server *server, enum rpc_answers answers)
{
	const struct lead_port *lead = &server->config.lead;
	enum lead who;

	if (answers == ANSWERS_THIS)
		return WAY_RUN;
	who = lead->who ? lead->who(lead->context) : LEAD_ALONE;
	if (answers == ANSWERS_SHOWN)
		return who == LEAD_UNSURE ? WAY_HOLD : WAY_RUN;
	if (who >= LEAD_NOBODY || (answers == ANSWERS_LEVEL && server->is_hanging))
		return WAY_HOLD;
	if (who == LEAD_THERE && answers != ANSWERS_LEVEL)
		return WAY_FORWARD;
	return who == LEAD_ALONE || answers == ANSWERS_WRITE ? WAY_RUN : WAY_ASK;
}

static void take(struct errand *errand, enum way way)
{
	switch (way) {
	case WAY_RUN:
		finish(errand);
		break;
	case WAY_HOLD:
		wait_in(RPC_HELD, errand);
		break;
	case WAY_ASK:
		wait_in(RPC_ASKING, errand);
		ask(rpc_of(errand->call));
		break;
	case WAY_FORWARD:
		forward(errand);
		break;
	}
}

static void decide(struct errand *errand)
{
	take(errand, way_of(rpc_of(errand->call), errand->answers));
}

void rpc_lead_changed(struct rpc_server *server)
{
	decide_held(server);
}

/* What another server has passed on comes from who would be asked, and is not passed back. */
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
	struct errand *errand;

	if (call_is_relayed(call) && !recipe_is_own(call)) {
		serve_relayed(call, message, way);
		return;
	}
	if (answers == ANSWERS_WRITE && !audit_client_begin(call, message))
		return;
	errand = errand_new(call, message, answers);
	if (errand)
		take(errand, way);
}

void rpc_serve(struct call *call, struct bytes message)
{
	const struct rpc_route *route = call_method(call)->about;
	const struct rpc_server *server = rpc_of(call);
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
	way = way_of(server, answers);
	if (way != WAY_RUN && answers == ANSWERS_LEVEL && is_serializable(message)) {
		answers = ANSWERS_SHOWN;
		way = way_of(server, answers);
	}
	if (way == WAY_RUN)
		dispatch_run(call, message);
	else
		serve_later(call, message, answers, way);
}

void rpc_serve_again(struct call *call)
{
	const struct method *method = call_method(call);

	if (method->kind != METHOD_UNARY) { /* its message is gone */
		call_fail(call, ERR_TIMEOUT);
		return;
	}
	memset(call_state(call), 0, method->state_bytes);
	serve_later(call, call_request(call), ((const struct rpc_route *)method->about)->answers,
		    WAY_HOLD);
}

void rpc_errands_init(struct rpc_errands *errands)
{
	for (enum rpc_place place = 0; place < RPC_PLACES; place++)
		list_init(&errands->places[place]);
	errands->shown.fn = on_shown;
	errands->ticker.fn = on_tick;
}
