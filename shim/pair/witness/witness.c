/* SPDX-License-Identifier: Apache-2.0 */
/* witness.c - a box asks its witness. */
#include "shim/pair/witness.h"

#include "api/proto/pair.pb-c.h"
#include "shim/pair/exchange.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static bool refuse(char *problem, const char *address, const char *why)
{
	snprintf(problem, PAIR_PROBLEM_BYTES, "cannot query the witness at %.130s: %s", address,
		 why);
	return false;
}

/* --- one question ----------------------------------------------------------------------------- */

static struct bytes pack(const struct question *question, uint8_t packed[WITNESS_MESSAGE_BYTES_MAX])
{
	static const uint8_t none[PAIR_CREDENTIAL_BYTES];
	Kedge__Pair__WitnessQuestion message = KEDGE__PAIR__WITNESS_QUESTION__INIT;

	if (question->kind == QUESTION_TEACH &&
	    memcmp(question->credential, none, sizeof(none)) != 0)
		message.credential = (ProtobufCBinaryData){
			PAIR_CREDENTIAL_BYTES, (uint8_t *)(uintptr_t)question->credential};
	message.kind = (Kedge__Pair__WitnessQuestion__Kind)question->kind;
	message.pair = (ProtobufCBinaryData){PAIR_ID_BYTES, (uint8_t *)(uintptr_t)question->pair};
	message.box = question->box;
	message.turn = question->turn;
	message.run = question->run;
	message.asker = question->asker;
	return bytes_of(packed, kedge__pair__witness_question__pack(&message, packed));
}

static bool unpack(struct bytes bytes, struct reply *reply)
{
	Kedge__Pair__WitnessAnswer *message =
		kedge__pair__witness_answer__unpack(NULL, bytes.size, bytes.data);

	if (!message)
		return false;
	*reply = (struct reply){
		.kind = message->kind > 3 ? REPLY_REFUSED : (enum answer_kind)message->kind,
		.turn = message->turn,
		.run = message->run,
	};
	snprintf(reply->text, sizeof(reply->text), "%s", message->text);
	kedge__pair__witness_answer__free_unpacked(message, NULL);
	return true;
}

static bool exchange(SSL *ssl, const struct question *question, struct reply *reply)
{
	struct buffer bytes = BUFFER_INIT(WITNESS_MESSAGE_BYTES_MAX);
	uint8_t packed[WITNESS_MESSAGE_BYTES_MAX];
	bool ok = exchange_send(ssl, pack(question, packed)) && exchange_receive(ssl, &bytes) &&
		  unpack(buffer_bytes(&bytes), reply);

	buffer_fini(&bytes);
	return ok;
}

static bool ask_by_way(const struct witness_at *witness, const struct question *question,
		       struct reply *reply, char *problem)
{
	struct buffer answer = BUFFER_INIT(WITNESS_MESSAGE_BYTES_MAX);
	uint8_t packed[WITNESS_MESSAGE_BYTES_MAX];
	bool ok = witness->way(witness->way_context, pack(question, packed), &answer, problem);

	if (ok && !unpack(buffer_bytes(&answer), reply))
		ok = refuse(problem, witness->address, "the response is malformed");
	buffer_fini(&answer);
	return ok;
}

/* The first time the key is taken down, later it must be the same. */
static bool is_known(SSL *ssl, struct witness_at *witness)
{
	static const uint8_t none[BOX_FINGERPRINT_BYTES];
	uint8_t shown[BOX_FINGERPRINT_BYTES];

	if (!exchange_fingerprint(ssl, shown))
		return false;
	if (!memcmp(witness->key, none, sizeof(none)))
		memcpy(witness->key, shown, sizeof(shown));
	return !memcmp(witness->key, shown, sizeof(shown));
}

static bool talk(SSL *ssl, struct witness_at *witness, const struct question *question,
		 struct reply *reply, char *problem)
{
	if (SSL_connect(ssl) != 1)
		return refuse(problem, witness->address, "the TLS handshake failed or timed out");
	if (!is_known(ssl, witness))
		return refuse(
			problem, witness->address,
			"its key has changed. If the witness was reinstalled, restore its data"
			" directory or run `kedge pair set --witness HOST:PORT`");
	if (!exchange(ssl, question, reply))
		return refuse(problem, witness->address, "the connection was closed or timed out");
	SSL_shutdown(ssl);
	return true;
}

bool witness_ask(struct witness_at *witness, const struct question *question,
		 struct reply *ret_reply, char problem[PAIR_PROBLEM_BYTES])
{
	const char *why = "out of memory";
	SSL_CTX *context;
	SSL *ssl;
	bool ok = false;
	int fd;

	if (witness->way)
		return ask_by_way(witness, question, ret_reply, problem);
	fd = exchange_connect(witness->address, &why);
	context = fd >= 0 ? SSL_CTX_new(TLS_client_method()) : NULL;
	ssl = context ? SSL_new(context) : NULL;
	if (ssl && SSL_set_min_proto_version(ssl, TLS1_3_VERSION) && SSL_set_fd(ssl, fd))
		ok = talk(ssl, witness, question, ret_reply, problem);
	else
		refuse(problem, witness->address, why);
	SSL_free(ssl);
	SSL_CTX_free(context);
	if (fd >= 0)
		close(fd);
	return ok;
}

/* --- without waiting -------------------------------------------------------------------------- */

/* Names may take longer than anything else here, so nobody waits for the thread: who is last frees
 * the memory. */
struct witness_caller {
	struct loop *loop;
	struct witness_at witness;
	witness_answered_fn *on_answer;
	void *context;
	struct loop_task task;
	pthread_mutex_t lock; /* guards all below */
	bool busy;	      /* a thread asks, or its answer is on its way to the loop */
	bool asking;	      /* ... the former */
	bool is_gone;
	struct question question;
	struct reply reply;
	bool answered;
	char problem[PAIR_PROBLEM_BYTES];
};

static void tell(struct loop_task *task)
{
	struct witness_caller *caller =
		(struct witness_caller *)((char *)task - offsetof(struct witness_caller, task));
	struct question question = caller->question;
	struct reply reply = caller->reply;
	bool is_gone;

	pthread_mutex_lock(&caller->lock);
	caller->busy = false;
	is_gone = caller->is_gone;
	pthread_mutex_unlock(&caller->lock);
	if (is_gone)
		free(caller);
	else
		caller->on_answer(caller->context, &question, caller->answered ? &reply : NULL,
				  caller->problem);
}

static void *ask(void *context)
{
	struct witness_caller *caller = context;
	struct witness_at witness = caller->witness;
	char problem[PAIR_PROBLEM_BYTES] = "";
	struct reply reply = {0};
	bool answered = witness_ask(&witness, &caller->question, &reply, problem), is_gone;

	pthread_mutex_lock(&caller->lock);
	caller->asking = false;
	caller->answered = answered;
	caller->reply = reply;
	memcpy(caller->problem, problem, sizeof(problem));
	is_gone = caller->is_gone;
	if (!is_gone)
		loop_post(caller->loop, &caller->task);
	pthread_mutex_unlock(&caller->lock);
	if (is_gone)
		free(caller);
	return NULL;
}

enum err witness_caller_new(struct loop *loop, const struct witness_at *witness,
			    witness_answered_fn *on_answer, void *context,
			    struct witness_caller **ret_caller)
{
	struct witness_caller *caller = calloc(1, sizeof(*caller));

	if (!caller)
		return fault(ERR_NOMEM, "the witness client");
	caller->loop = loop;
	caller->witness = *witness;
	caller->on_answer = on_answer;
	caller->context = context;
	caller->task.fn = tell;
	pthread_mutex_init(&caller->lock, NULL);
	*ret_caller = caller;
	return ERR_OK;
}

bool witness_caller_ask(struct witness_caller *caller, const struct question *question)
{
	pthread_attr_t detached;
	pthread_t thread;
	bool is_free;

	pthread_mutex_lock(&caller->lock);
	is_free = !caller->busy;
	if (is_free) {
		caller->question = *question;
		pthread_attr_init(&detached);
		pthread_attr_setdetachstate(&detached, PTHREAD_CREATE_DETACHED);
		is_free = !pthread_create(&thread, &detached, ask, caller);
		pthread_attr_destroy(&detached);
		caller->busy = caller->asking = is_free;
	}
	pthread_mutex_unlock(&caller->lock);
	return is_free;
}

void witness_caller_free(struct witness_caller *caller)
{
	bool is_last;

	if (!caller)
		return;
	pthread_mutex_lock(&caller->lock);
	caller->is_gone = true;
	is_last = !caller->busy;
	pthread_mutex_unlock(&caller->lock);
	if (is_last)
		free(caller);
}
