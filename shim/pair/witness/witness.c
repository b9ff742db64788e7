/* SPDX-License-Identifier: Apache-2.0 */
/* witness.c - the member's side of the witness protocol. */
#include "shim/pair/witness/witness.h"

#include "api/proto/pair.pb-c.h"
#include "shim/net/connect.h"
#include "shim/pair/witness/exchange.h"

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

/* --- one request ------------------------------------------------------------------------------ */

static struct bytes pack(const struct witness_request *request,
			 uint8_t packed[WITNESS_MESSAGE_BYTES_MAX])
{
	static const uint8_t none[PAIR_CREDENTIAL_BYTES];
	Kedge__Pair__WitnessQuestion message = KEDGE__PAIR__WITNESS_QUESTION__INIT;

	if (request->kind == WITNESS_REGISTER &&
	    memcmp(request->credential, none, sizeof(none)) != 0)
		message.credential = (ProtobufCBinaryData){
			PAIR_CREDENTIAL_BYTES, (uint8_t *)(uintptr_t)request->credential};
	message.kind = (Kedge__Pair__WitnessQuestion__Kind)request->kind;
	message.pair = (ProtobufCBinaryData){PAIR_ID_BYTES, (uint8_t *)(uintptr_t)request->pair};
	message.member = request->member;
	message.epoch = request->epoch;
	message.run = request->run;
	message.nonce = request->nonce;
	return bytes_of(packed, kedge__pair__witness_question__pack(&message, packed));
}

static bool unpack(struct bytes bytes, struct witness_reply *reply)
{
	Kedge__Pair__WitnessAnswer *message =
		kedge__pair__witness_answer__unpack(NULL, bytes.size, bytes.data);

	if (!message)
		return false;
	*reply = (struct witness_reply){
		.kind = message->kind > 3 ? REPLY_REFUSED : (enum witness_reply_kind)message->kind,
		.epoch = message->epoch,
		.run = message->run,
	};
	snprintf(reply->text, sizeof(reply->text), "%s", message->text);
	kedge__pair__witness_answer__free_unpacked(message, NULL);
	return true;
}

static bool exchange(SSL *ssl, const struct witness_request *request, struct witness_reply *reply)
{
	struct buffer bytes = BUFFER_INIT(WITNESS_MESSAGE_BYTES_MAX);
	uint8_t packed[WITNESS_MESSAGE_BYTES_MAX];
	bool ok = exchange_send(ssl, pack(request, packed)) && exchange_receive(ssl, &bytes) &&
		  unpack(buffer_bytes(&bytes), reply);

	buffer_fini(&bytes);
	return ok;
}

static bool ask_by_route(const struct witness_endpoint *witness,
			 const struct witness_request *request, struct witness_reply *reply,
			 char *problem)
{
	struct buffer answer = BUFFER_INIT(WITNESS_MESSAGE_BYTES_MAX);
	uint8_t packed[WITNESS_MESSAGE_BYTES_MAX];
	bool ok = witness->route(witness->route_context, pack(request, packed), witness->must_hurry,
				 &answer, problem);

	if (ok)
		problem[0] = 0; /* An earlier address may have failed. */
	if (ok && !unpack(buffer_bytes(&answer), reply))
		ok = refuse(problem, witness->address, "the response is malformed");
	buffer_fini(&answer);
	return ok;
}

/* Records the key at the first contact.  Later, the key must be the same. */
static bool is_known(SSL *ssl, struct witness_endpoint *witness)
{
	static const uint8_t none[KEY_FINGERPRINT_BYTES];
	uint8_t shown[KEY_FINGERPRINT_BYTES];

	if (!exchange_fingerprint(ssl, shown))
		return false;
	if (!memcmp(witness->key, none, sizeof(none)))
		memcpy(witness->key, shown, sizeof(shown));
	return !memcmp(witness->key, shown, sizeof(shown));
}

static bool talk(SSL *ssl, struct witness_endpoint *witness, const struct witness_request *request,
		 struct witness_reply *reply, char *problem)
{
	if (SSL_connect(ssl) != 1)
		return refuse(problem, witness->address, "the TLS handshake failed or timed out");
	if (!is_known(ssl, witness))
		return refuse(
			problem, witness->address,
			"its key has changed. If the witness was reinstalled, restore its data"
			" directory or run `kedge pair set --witness HOST:PORT`");
	if (!exchange(ssl, request, reply))
		return refuse(problem, witness->address, "the connection was closed or timed out");
	SSL_shutdown(ssl);
	return true;
}

/* Closes the socket. */
static bool ask_on(int fd, struct witness_endpoint *witness, const struct witness_request *request,
		   struct witness_reply *reply, char *problem)
{
	SSL_CTX *context = SSL_CTX_new(TLS_client_method());
	SSL *ssl = context ? SSL_new(context) : NULL;
	bool ok = ssl && SSL_set_min_proto_version(ssl, TLS1_3_VERSION) && SSL_set_fd(ssl, fd)
			  ? talk(ssl, witness, request, reply, problem)
			  : refuse(problem, witness->address, "out of memory");

	SSL_free(ssl);
	SSL_CTX_free(context);
	close(fd);
	return ok;
}

/* Another service may listen at one of the addresses, so a failure there is not final.  Every
 * request may safely be repeated. */
bool witness_ask(struct witness_endpoint *witness, const struct witness_request *request,
		 struct witness_reply *ret_reply, char problem[PAIR_PROBLEM_BYTES])
{
	struct connect_targets targets;
	const char *why = "";
	bool ok = false;
	int fd;

	if (witness->route)
		return ask_by_route(witness, request, ret_reply, problem);
	if (!connect_resolve(witness->address, &targets, &why))
		return refuse(problem, witness->address, why);
	fd = connect_next(&targets, WITNESS_WAIT_MS, &why);
	if (fd < 0)
		refuse(problem, witness->address, why);
	while (fd >= 0 && !(ok = ask_on(fd, witness, request, ret_reply, problem)))
		fd = connect_next(&targets, WITNESS_WAIT_MS, &why);
	connect_fini(&targets);
	if (ok)
		problem[0] = 0;
	return ok;
}

/* --- asynchronous requests -------------------------------------------------------------------- */

/* Name resolution can block for a long time, so the thread is detached.  Whichever of the owner and
 * the thread finishes last frees the memory. */
struct witness_client {
	struct loop *loop;
	struct witness_endpoint witness;
	witness_answered_fn *on_answer;
	void *context;
	struct loop_task task;
	atomic_bool must_hurry;
	pthread_mutex_t lock; /* guards all below */
	bool busy;	      /* the thread is running, or its result is posted to the loop */
	bool asking;	      /* the thread is running */
	bool is_gone;
	struct witness_request request;
	struct witness_reply reply;
	bool answered;
	char problem[PAIR_PROBLEM_BYTES];
};

static void deliver(struct loop_task *task)
{
	struct witness_client *client =
		(struct witness_client *)((char *)task - offsetof(struct witness_client, task));
	struct witness_request request = client->request;
	struct witness_reply reply = client->reply;
	bool is_gone;

	pthread_mutex_lock(&client->lock);
	client->busy = false;
	is_gone = client->is_gone;
	pthread_mutex_unlock(&client->lock);
	if (is_gone)
		free(client);
	else
		client->on_answer(client->context, &request, client->answered ? &reply : NULL,
				  client->problem);
}

static void *ask(void *context)
{
	struct witness_client *client = context;
	struct witness_endpoint witness = client->witness;
	char problem[PAIR_PROBLEM_BYTES] = "";
	struct witness_reply reply = {0};
	bool answered = witness_ask(&witness, &client->request, &reply, problem), is_gone;

	pthread_mutex_lock(&client->lock);
	client->asking = false;
	client->answered = answered;
	client->reply = reply;
	memcpy(client->problem, problem, sizeof(problem));
	is_gone = client->is_gone;
	if (!is_gone)
		loop_post(client->loop, &client->task);
	pthread_mutex_unlock(&client->lock);
	if (is_gone)
		free(client);
	return NULL;
}

enum err witness_client_new(struct loop *loop, const struct witness_endpoint *witness,
			    witness_answered_fn *on_answer, void *context,
			    struct witness_client **ret_client)
{
	struct witness_client *client = calloc(1, sizeof(*client));

	if (!client)
		return fault(ERR_NOMEM, "the witness client");
	client->loop = loop;
	client->witness = *witness;
	client->witness.must_hurry = &client->must_hurry;
	client->on_answer = on_answer;
	client->context = context;
	client->task.fn = deliver;
	pthread_mutex_init(&client->lock, NULL);
	*ret_client = client;
	return ERR_OK;
}

bool witness_client_ask(struct witness_client *client, const struct witness_request *request)
{
	pthread_attr_t detached;
	pthread_t thread;
	bool is_free;

	pthread_mutex_lock(&client->lock);
	is_free = !client->busy;
	if (is_free) {
		client->request = *request;
		client->must_hurry = false;
		pthread_attr_init(&detached);
		pthread_attr_setdetachstate(&detached, PTHREAD_CREATE_DETACHED);
		is_free = !pthread_create(&thread, &detached, ask, client);
		pthread_attr_destroy(&detached);
		client->busy = client->asking = is_free;
	}
	pthread_mutex_unlock(&client->lock);
	return is_free;
}

void witness_client_hurry(struct witness_client *client)
{
	client->must_hurry = true;
}

void witness_client_free(struct witness_client *client)
{
	bool is_last;

	if (!client)
		return;
	witness_client_hurry(client);
	pthread_mutex_lock(&client->lock);
	client->is_gone = true;
	is_last = !client->busy;
	pthread_mutex_unlock(&client->lock);
	if (is_last)
		free(client);
}
