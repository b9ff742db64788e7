/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/witness_requests.h"

#include "api/proto/pair.pb-c.h"
#include "shim/base/log.h"
#include "shim/base/slice.h"
#include "sync/enrol/key_claim.h"
#include "sync/host/join_call.h"
#include "sync/hub/hub.h"

#include <stdio.h>
#include <stdlib.h>

#define QUESTION_BYTES_MAX 2048
#define WAIT_MS 1000
#define SLOW_WAIT_MS 5000 /* for the handshakes at a round trip of one second */
#define MARK "kedge witness 1\n"

/* --- the hub ---------------------------------------------------------------------------------- */

struct hub_witness_job {
	struct loop_job job;
	struct sync_hub *hub;
	struct link_reply *reply;
	struct buffer question;
	struct buffer answer;
	enum witness_sender sender;
	bool ok;
};

static void on_work(struct loop_job *job)
{
	struct hub_witness_job *pending = container_of(job, struct hub_witness_job, job);
	const struct sync_hub *hub = pending->hub;

	pending->ok = hub->witness(hub->witness_context, buffer_bytes(&pending->question),
				   pending->sender, &pending->answer);
}

static void on_done(struct loop_job *job)
{
	struct hub_witness_job *pending = container_of(job, struct hub_witness_job, job);

	link_reply_send(pending->reply, pending->ok ? LINK_ACCEPTED : LINK_REFUSED,
			pending->ok ? buffer_bytes(&pending->answer)
				    : BYTES_LITERAL("the hub cannot act as the witness now, or the"
						    " request is malformed"));
	buffer_fini(&pending->question);
	buffer_fini(&pending->answer);
	free(pending);
}

static bool is_of_a_site(const struct sync_hub *hub, uint64_t pair)
{
	list_for_each (node, &hub->daemon->sites) {
		const struct daemon_site *site = container_of(node, struct daemon_site, node);

		if (sync_site_has_pair(site->site, pair))
			return true;
	}
	return false;
}

/* A pair's number is the start of its id. A site may not register a pair with another number.
 */
static enum witness_sender sender_of(struct sync_hub *hub, struct bytes question, uint64_t pair)
{
	Kedge__Pair__WitnessQuestion *message =
		kedge__pair__witness_question__unpack(NULL, question.size, question.data);
	enum witness_sender sender = SENDER_UNKNOWN;
	uint64_t number = 0;

	if (!message)
		return sender;
	if (message->pair.len >= sizeof(number))
		memcpy(&number, message->pair.data, sizeof(number));
	if (message->key_claim.len &&
	    key_claim_is_replaced(hub->daemon->hub,
				  bytes_of(message->key_claim.data, message->key_claim.len)))
		sender = SENDER_REPLACED;
	else if ((number | 1) == pair && is_of_a_site(hub, pair))
		sender = SENDER_SITE;
	kedge__pair__witness_question__free_unpacked(message, NULL);
	return sender;
}

static enum err answer_later(struct sync_hub *hub, uint64_t pair, struct bytes question,
			     struct link_reply *reply)
{
	struct hub_witness_job *pending = calloc(1, sizeof(*pending));
	enum err e = ERR_NOMEM;

	if (!pending)
		return e;
	*pending = (struct hub_witness_job){.job = {.work = on_work, .done = on_done},
					    .hub = hub,
					    .reply = reply,
					    .sender = sender_of(hub, question, pair),
					    .question = BUFFER_INIT(QUESTION_BYTES_MAX),
					    .answer = BUFFER_INIT(QUESTION_BYTES_MAX)};
	if (buffer_append(&pending->question, question))
		e = loop_offload(hub->daemon->loop, &pending->job);
	if (!e)
		return ERR_OK;
	buffer_fini(&pending->question);
	free(pending);
	return e;
}

bool witness_requests_handle(struct sync_hub *hub, struct bytes request, struct link_reply *reply)
{
	const char *why = NULL;
	uint64_t pair;

	if (!slice_skip(&request, MARK) || request.size < sizeof(pair))
		return false;
	memcpy(&pair, request.data, sizeof(pair));
	request = bytes_of(request.data + sizeof(pair), request.size - sizeof(pair));
	if (!hub->witness)
		why = "this server does not act as a witness";
	else if (answer_later(hub, pair, request, reply))
		why = "the hub is out of memory";
	if (why)
		link_reply_send(reply, LINK_REFUSED, bytes_of_string(why));
	return true;
}

/* --- a member of a pair ----------------------------------------------------------------------- */

/* Protobuf merges a message into the one that precedes it. */
static bool append_claim(const char *data_dir, struct buffer *request)
{
	Kedge__Pair__WitnessQuestion message = KEDGE__PAIR__WITNESS_QUESTION__INIT;
	struct buffer claim = BUFFER_INIT(KEY_CLAIM_BYTES_MAX);
	uint8_t packed[QUESTION_BYTES_MAX];
	size_t size;

	key_claim_make(data_dir, &claim);
	message.key_claim =
		(ProtobufCBinaryData){claim.size, (uint8_t *)(uintptr_t)buffer_bytes(&claim).data};
	size = kedge__pair__witness_question__pack(&message, packed);
	buffer_fini(&claim);
	return buffer_append(request, bytes_of(packed, size));
}

static bool is_poll(struct bytes question)
{
	Kedge__Pair__WitnessQuestion *message =
		kedge__pair__witness_question__unpack(NULL, question.size, question.data);
	bool is_look = message && message->kind == KEDGE__PAIR__WITNESS_QUESTION__KIND__LOOK;

	kedge__pair__witness_question__free_unpacked(message, NULL);
	return is_look;
}

static enum err call_addresses(const struct address_book *book, size_t turn,
			       const struct witness_call *call, struct buffer *answer,
			       char problem[SYNC_PROBLEM_BYTES])
{
	size_t fallback_count = book->all.count - book->preferred_count;
	char ignored[ENROL_PROBLEM_BYTES];
	enum err e = ERR_TIMEOUT;

	if (book->preferred_count)
		e = join_call_witness(call, answer, problem);
	for (size_t i = 1; e && i < book->preferred_count; i++)
		e = join_call_within(call->wait_ms, call->is_over, book->all.at[i],
				     bytes_of_string(call->ca), call->request, answer, problem);
	if (!e || !fallback_count)
		return e;
	return join_call_within(call->wait_ms, call->is_over,
				book->all.at[book->preferred_count + turn % fallback_count],
				bytes_of_string(call->ca), call->request, answer, ignored);
}

/* A failover waits for the answer.  Every address therefore gets a short attempt before any gets a
 * long one, and each request tries only one of the fallbacks, in turn. */
static enum err call_hub(const struct address_book *book, struct witness_call *call,
			 struct buffer *answer, char problem[SYNC_PROBLEM_BYTES])
{
	static atomic_size_t turn;
	enum err e;

	/* Only the address that a vote tries first gets a connection that stays open. */
	call->address = book->all.at[0];
	e = call_addresses(book, turn, call, answer, problem);
	/* More time does not help if the attempts have failed at once. */
	if (e && daemon_now_ms() - call->now_ms >= WAIT_MS / 2) {
		call->wait_ms = SLOW_WAIT_MS;
		e = call_addresses(book, turn, call, answer, problem);
	}
	if (e)
		turn++;
	return e;
}

bool sync_ask_witness(const struct witness_asker *asker, struct bytes question,
		      struct buffer *answer, char problem[SYNC_PROBLEM_BYTES])
{
	struct buffer request = BUFFER_INIT(QUESTION_BYTES_MAX);
	struct enrol_credentials pem = {0};
	struct enrol_identity identity = {.hub_count = 0};
	struct enrol_self *self = NULL;
	struct witness_call call = {.wait_ms = WAIT_MS,
				    .is_over = asker->must_hurry,
				    .now_ms = daemon_now_ms(),
				    .is_poll = is_poll(question)};
	struct address_book book;
	enum err e = enrol_self_open(asker->data_dir, &self, problem);

	if (!e && !self)
		e = daemon_say(problem, "cannot use the hub as the witness: this member has not"
					" joined a hub. Run `kedge join -` first");
	if (!e &&
	    !(enrol_self_credentials(self, &pem) && buffer_append(&request, BYTES_LITERAL(MARK)) &&
	      buffer_append(&request, bytes_of(&asker->pair, sizeof(asker->pair))) &&
	      buffer_append(&request, question) && append_claim(asker->data_dir, &request)))
		e = daemon_say(problem, "out of memory");
	if (!e) {
		enrol_self_identity(self, &identity);
		address_book_load(asker->data_dir, &identity, &book);
		call.ca = pem.ca;
		call.request = buffer_bytes(&request);
		e = call_hub(&book, &call, answer, problem);
	}
	enrol_credentials_fini(&pem);
	buffer_fini(&request);
	enrol_self_close(self);
	return !e;
}
