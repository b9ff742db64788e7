/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/serve/forward.h"

#include "api/proto/forward.pb-c.h"
#include "shim/base/clock.h"
#include "shim/base/list.h"
#include "shim/base/log.h"
#include "shim/rpc/rpc.h"
#include "shim/serve/forward_answer.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#define SMALL_BYTES (1024 * 1024) /* a message up to this size is sent despite a backlog */

typedef Kedge__Forward__Words forward_words;

struct forward {
	struct forward_config config;
	struct forward_place place;
	pthread_mutex_t line_lock; /* place.line is used under it: the writer answers to the end */
	struct loop_task look;
	atomic_bool is_look_due;

	/* The clients' loop's. */
	uint64_t last_id;
	struct list sent; /* requests without an answer, the oldest first */
	uint64_t question_id;
	uint64_t question_session; /* 0: none is under way */
	int64_t question_ns;
	uint64_t told_session; /* the newest in which this member has described itself */
	uint64_t told_version; /* ... and pair_member_version() at that time */
};

/* --- saying ----------------------------------------------------------------------------------- */

static uint64_t session_of(struct forward *forward)
{
	uint64_t session;

	pthread_mutex_lock(&forward->line_lock);
	session = forward->place.line ? line_session(forward->place.line) : 0;
	pthread_mutex_unlock(&forward->line_lock);
	return session;
}

/* `spent` is the memory that the words point to, or NULL.  It is freed before the line makes its
 * own copy, so that a large response is in memory at most twice. */
static enum err say_and_free(struct forward *forward, uint64_t session, const forward_words *words,
			     struct buffer *spent)
{
	size_t size = kedge__forward__words__get_packed_size(words);
	uint8_t *bytes = malloc(size + 1);
	enum err e = ERR_STOPPED;

	if (!bytes)
		return fault(ERR_NOMEM, "%zu bytes for the other member", size);
	kedge__forward__words__pack(words, bytes);
	if (spent)
		buffer_fini(spent);
	pthread_mutex_lock(&forward->line_lock);
	if (forward->place.line && size > SMALL_BYTES &&
	    line_unsent_bytes(forward->place.line) > FORWARD_BACKLOG_BYTES_MAX)
		e = ERR_BUSY;
	else if (forward->place.line)
		e = line_send(forward->place.line, session, LINE_FORWARD, bytes_of(bytes, size));
	pthread_mutex_unlock(&forward->line_lock);
	free(bytes);
	return e;
}

static enum err say(struct forward *forward, uint64_t session, const forward_words *words)
{
	return say_and_free(forward, session, words, NULL);
}

/* protobuf-c wants pointers to what it does not change. */
static ProtobufCBinaryData binary(struct bytes bytes)
{
	return (ProtobufCBinaryData){bytes.size, (uint8_t *)(uintptr_t)bytes.data};
}

static char *text(const char *of)
{
	return (char *)(uintptr_t)(of ? of : "");
}

/* --- requests of this box's clients ----------------------------------------------------------- */

struct sent {
	struct list node;
	uint64_t id;
	uint64_t session;
	int64_t sent_ns;
	struct lead_errand *errand;
};

static void sent_done(struct sent *sent, enum lead_outcome outcome)
{
	struct lead_errand *errand = sent->errand;

	list_remove(&sent->node);
	free(sent);
	errand->done(errand, outcome);
}

static enum err send_request(struct forward *forward, struct sent *sent)
{
	const struct lead_errand *errand = sent->errand;
	forward_words words = KEDGE__FORWARD__WORDS__INIT;
	Kedge__Forward__Request request = KEDGE__FORWARD__REQUEST__INIT;

	if (!sent->session)
		return ERR_STOPPED;
	words.id = sent->id;
	words.request = &request;
	request.service = text(errand->method->service);
	request.method = text(errand->method->name);
	request.message = binary(errand->message);
	request.address = text(errand->peer.address);
	request.common_name = text(errand->peer.common_name);
	request.token = text(errand->peer.token);
	request.by_gateway = errand->peer.by_gateway;
	request.has_certificate = errand->peer.common_name != NULL;
	return say(forward, sent->session, &words);
}

static void on_forward(void *context, struct lead_errand *errand)
{
	struct forward *forward = context;
	struct sent *sent = malloc(sizeof(*sent));

	if (!sent) {
		errand->done(errand, LEAD_UNSENT);
		return;
	}
	*sent = (struct sent){.id = ++forward->last_id, .session = session_of(forward)};
	sent->errand = errand;
	sent->sent_ns = clock_now_ns(&clock_system);
	list_append(&forward->sent, &sent->node);
	if (send_request(forward, sent))
		sent_done(sent, LEAD_UNSENT);
}

/* An answer to what was given up is dropped. */
static void on_answer(struct forward *forward, uint64_t id, const Kedge__Forward__Answer *answer)
{
	list_for_each (node, &forward->sent) {
		struct sent *sent = container_of(node, struct sent, node);

		if (sent->id != id)
			continue;
		sent->errand->status = (enum status)answer->status;
		sent->errand->text = answer->text;
		sent->errand->answer = bytes_of(answer->message.data, answer->message.len);
		sent->errand->revision = answer->revision;
		sent_done(sent, forward_answer_is_declined(answer) ? LEAD_UNSENT : LEAD_ANSWERED);
		return;
	}
}

/* --- is it still so? -------------------------------------------------------------------------- */

static enum lead who(void *context)
{
	struct forward *forward = context;

	return forward->config.who(forward->config.context);
}

static void confirmed(struct forward *forward, enum err e, int64_t revision)
{
	forward->question_session = 0;
	rpc_lead_confirmed(forward->place.server->handler_context, e, revision);
}

static void on_confirm(void *context)
{
	struct forward *forward = context;
	forward_words words = KEDGE__FORWARD__WORDS__INIT;

	forward->question_id = words.id = ++forward->last_id;
	forward->question_session = session_of(forward);
	forward->question_ns = clock_now_ns(&clock_system);
	words.question = who(forward) == LEAD_THERE ? KEDGE__FORWARD__QUESTION__QUESTION_YOU_LEAD
						    : KEDGE__FORWARD__QUESTION__QUESTION_YOU_FOLLOW;
	if (!forward->question_session || say(forward, forward->question_session, &words))
		confirmed(forward, ERR_NO_LEADER, 0);
}

static void answer_question(struct forward *forward, uint64_t session, const forward_words *asked)
{
	bool wants_leader = asked->question == KEDGE__FORWARD__QUESTION__QUESTION_YOU_LEAD;
	enum lead lead = who(forward);
	bool is_so = wants_leader ? lead == LEAD_HERE || lead == LEAD_ALONE : lead == LEAD_THERE;
	forward_words words = KEDGE__FORWARD__WORDS__INIT;
	Kedge__Forward__Answer answer = KEDGE__FORWARD__ANSWER__INIT;

	words.id = asked->id;
	words.answer = &answer;
	answer.status = is_so ? STATUS_OK : err_status(ERR_NOT_LEADER);
	/* A leader has all that it was told of; what follows may show less. */
	answer.revision = wants_leader ? store_head(forward->place.store) : 0;
	say(forward, session, &words);
}

/* --- requests of the other box's clients ------------------------------------------------------ */

struct asked {
	struct call_relay relay;
	struct forward *forward;
	uint64_t session;
	uint64_t id;
};

static void on_relay_answer(struct call_relay *relay, enum status status, const char *why,
			    struct buffer *message)
{
	struct asked *asked = container_of(relay, struct asked, relay);
	forward_words words = KEDGE__FORWARD__WORDS__INIT;
	struct forward_answer answer;
	enum err e;

	if (relay->is_declined)
		forward_answer_declined(&answer);
	else
		forward_answer_final(&answer, status, why, buffer_bytes(message));
	answer.wire.revision = store_head(asked->forward->place.store);
	words.id = asked->id;
	words.answer = &answer.wire;
	e = say_and_free(asked->forward, asked->session, &words, message);
	/* The request may be committed, so the error must not look like a refusal. */
	if (e && e != ERR_STOPPED) {
		forward_answer_final(&answer, err_status(ERR_TIMEOUT), err_text(ERR_TIMEOUT),
				     bytes_of(NULL, 0));
		say(asked->forward, asked->session, &words);
	}
	free(asked);
}

/* Streams that begin with more than a message are each box's own. */
static const struct method *find_method(const struct server_config *server,
					const Kedge__Forward__Request *request)
{
	const struct method *method = server_method(server, request->service, request->method);

	return method && !method->on_open && method->kind != METHOD_SERVER_STREAM ? method : NULL;
}

static void serve_request(struct forward *forward, uint64_t session, const forward_words *words)
{
	const struct server_config *server = forward->place.server;
	const Kedge__Forward__Request *request = words->request;
	struct buffer none = BUFFER_INIT(0);
	struct asked *asked = malloc(sizeof(*asked));

	if (!asked)
		return; /* the client is told after its time */
	*asked = (struct asked){
		.relay = {.method = find_method(server, request),
			  .message = bytes_of(request->message.data, request->message.len),
			  .peer = {.address = request->address,
				   .common_name = *request->common_name || request->has_certificate
							  ? request->common_name
							  : NULL,
				   .token = *request->token ? request->token : NULL,
				   .by_gateway = request->by_gateway},
			  .on_answer = on_relay_answer},
		.forward = forward,
		.session = session,
		.id = words->id,
	};
	if (!asked->relay.method)
		on_relay_answer(&asked->relay, STATUS_UNIMPLEMENTED,
				"kedge: the leader does not support this method. Upgrade it",
				&none);
	else if (call_relay(forward->place.loop, server, &asked->relay))
		on_relay_answer(&asked->relay, err_status(ERR_NOMEM), err_text(ERR_NOMEM), &none);
}

/* --- members ---------------------------------------------------------------------------------- */

static void tell_member(struct forward *forward, uint64_t session)
{
	const struct lead_member own = rpc_lead_self(forward->place.server->handler_context);
	uint64_t version = pair_member_version(forward->config.member);
	forward_words words = KEDGE__FORWARD__WORDS__INIT;
	struct member_message message;

	if (session == forward->told_session && version == forward->told_version)
		return;
	pair_member_describe(forward->config.member, &own, &message);
	words.member = &message.member;
	if (say(forward, session, &words))
		return;
	forward->told_session = session;
	forward->told_version = version;
}

static const struct lead_member *on_other(void *context)
{
	struct forward *forward = context;

	return pair_member_other(forward->config.member);
}

static const char *const *on_pair_urls(void *context)
{
	struct forward *forward = context;

	return pair_member_urls(forward->config.member);
}

static uint64_t on_term(void *context)
{
	struct forward *forward = context;

	return pair_term_now(&forward->config.member->term);
}

/* --- tokens ----------------------------------------------------------------------------------- */

static void on_token(void *context, const struct simple_token *given)
{
	struct forward *forward = context;
	forward_words words = KEDGE__FORWARD__WORDS__INIT;
	Kedge__Forward__Token token = KEDGE__FORWARD__TOKEN__INIT;

	words.token = &token;
	token.token = text(given->token);
	token.name = text(given->name);
	token.hash = text(given->hash);
	token.since = given->since;
	say(forward, session_of(forward), &words);
}

static void take_token(struct forward *forward, const Kedge__Forward__Token *token)
{
	rpc_lead_token(forward->place.server->handler_context,
		       &(struct simple_token){.token = token->token,
					      .name = token->name,
					      .hash = token->hash,
					      .since = token->since});
}

/* --- hearing ---------------------------------------------------------------------------------- */

struct heard {
	struct loop_task task;
	struct forward *forward;
	uint64_t session;
	struct buffer message;
};

static void take(struct forward *forward, uint64_t session, const forward_words *words)
{
	if (words->request)
		serve_request(forward, session, words);
	else if (words->question)
		answer_question(forward, session, words);
	else if (words->member)
		pair_member_hear(forward->config.member, words->member);
	else if (words->token)
		take_token(forward, words->token);
	else if (!words->answer)
		return; /* of a newer version */
	else if (forward->question_session && words->id == forward->question_id)
		confirmed(forward, words->answer->status ? ERR_NOT_LEADER : ERR_OK,
			  words->answer->revision);
	else
		on_answer(forward, words->id, words->answer);
}

static void on_heard(struct loop_task *task)
{
	struct heard *heard = container_of(task, struct heard, task);
	struct bytes message = buffer_bytes(&heard->message);
	forward_words *words = kedge__forward__words__unpack(NULL, message.size, message.data);

	buffer_fini(&heard->message);
	if (!words)
		log_warn("pair: cannot decode a forwarded message from the other member",
			 LOG_INT("bytes", (int64_t)message.size));
	else
		take(heard->forward, heard->session, words);
	kedge__forward__words__free_unpacked(words, NULL);
	free(heard);
}

static void on_message(void *context, uint64_t session, struct buffer *message)
{
	struct forward *forward = context;
	struct heard *heard = malloc(sizeof(*heard));

	if (!heard)
		return; /* as if it were lost */
	*heard = (struct heard){{.fn = on_heard}, forward, session, *message};
	*message = BUFFER_INIT(0);
	if (loop_is_current(forward->place.loop))
		on_heard(&heard->task);
	else
		loop_post(forward->place.loop, &heard->task);
}

/* --- changes ---------------------------------------------------------------------------------- */

static void on_look(struct loop_task *task)
{
	struct forward *forward = container_of(task, struct forward, look);
	struct rpc_server *rpc = forward->place.server->handler_context;
	/* The client of an older request has got a timeout, and the answer may never come. */
	int64_t oldest_ns =
		clock_now_ns(&clock_system) - rpc->config.request_timeout_ms * NS_PER_MS;
	uint64_t session;

	atomic_store(&forward->is_look_due, false);
	session = session_of(forward);
	list_for_each_safe (node, after, &forward->sent) {
		struct sent *sent = container_of(node, struct sent, node);

		if (sent->session != session || sent->sent_ns < oldest_ns)
			sent_done(sent, LEAD_UNKNOWN);
	}
	if (forward->question_session &&
	    (forward->question_session != session || forward->question_ns < oldest_ns))
		confirmed(forward, ERR_NO_LEADER, 0);
	if (session)
		tell_member(forward, session);
	rpc_lead_changed(rpc);
}

void forward_look(struct forward *forward)
{
	if (!atomic_exchange(&forward->is_look_due, true))
		loop_post(forward->place.loop, &forward->look);
}

/* --- life ------------------------------------------------------------------------------------- */

enum err forward_new(const struct forward_config *config, struct forward **ret_forward)
{
	struct forward *forward = calloc(1, sizeof(*forward));

	if (!forward)
		return fault(ERR_NOMEM, "request forwarding");
	forward->config = *config;
	forward->look.fn = on_look;
	pthread_mutex_init(&forward->line_lock, NULL);
	list_init(&forward->sent);
	*ret_forward = forward;
	return ERR_OK;
}

void forward_open(struct forward *forward, const struct forward_place *place)
{
	forward->place = *place;
}

void forward_close(struct forward *forward)
{
	if (!forward)
		return;
	pthread_mutex_lock(&forward->line_lock);
	forward->place.line = NULL;
	pthread_mutex_unlock(&forward->line_lock);
}

void forward_free(struct forward *forward)
{
	if (!forward)
		return;
	while (!list_is_empty(&forward->sent))
		sent_done(container_of(forward->sent.next, struct sent, node), LEAD_UNKNOWN);
	pthread_mutex_destroy(&forward->line_lock);
	free(forward);
}

struct lead_port forward_port(struct forward *forward)
{
	return (struct lead_port){.who = who,
				  .confirm = on_confirm,
				  .forward = on_forward,
				  .tell_token = on_token,
				  .other = on_other,
				  .pair_urls = on_pair_urls,
				  .term = on_term,
				  .context = forward};
}

struct line_receiver forward_receiver(struct forward *forward)
{
	return (struct line_receiver){.on_message = on_message, .context = forward};
}
