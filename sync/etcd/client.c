/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/etcd/client.h"

#include "api/reader.h"
#include "shim/base/clock.h"
#include "shim/base/log.h"
#include "shim/base/problem.h"
#include "sync/etcd/account.h"
#include "sync/etcd/internal.h"
#include "sync/etcd/refusal.h"
#include "sync/etcd/words.h"

#include <grpc/byte_buffer.h>
#include <grpc/support/alloc.h>
#include <grpc/support/time.h>
#include <stdlib.h>

#define PING_AFTER_MS 20000 /* etcd closes a connection that pings more than once in 5 s */
#define PING_WAIT_MS 10000
#define CONNECT_MS 5000 /* for one try, TLS and all */
#define RETRY_MS 200

/* --- life ------------------------------------------------------------------------------------- */

static bool wants_tls(const struct etcd_client *client)
{
	for (size_t i = 0; i < client->count; i++)
		if (client->endpoints[i].is_secure)
			return true;
	return false;
}

enum err etcd_client_new(const struct etcd_access *access, struct etcd_client **ret_client,
			 char problem[STORE_PROBLEM_BYTES])
{
	struct etcd_client *client = calloc(1, sizeof(*client));
	bool has_files = access->ca_file || access->certificate_file || access->key_file;
	enum err e;

	if (!client)
		return problem_say(problem, fault(ERR_NOMEM, "a client"), "out of memory");
	client->access = *access;
	e = endpoints_parse(access->endpoints, has_files, client->endpoints, &client->count,
			    problem);
	if (!e && wants_tls(client))
		libgrpc_allow_tls12(); /* etcd up to 3.5.7 supports nothing newer */
	libgrpc_start();
	if (!e && wants_tls(client))
		e = etcd_credentials(access, &client->files, &client->credentials, problem);
	if (e) {
		etcd_client_free(client);
		return e;
	}
	client->queue = grpc_completion_queue_create_for_pluck(NULL);
	client->patience =
		(struct etcd_patience){.call_ms = ETCD_CALL_MS, .again_ms = ETCD_PATIENCE_MS};
	*ret_client = client;
	return ERR_OK;
}

static void answer_drop(struct etcd_client *client)
{
	grpc_slice_unref(client->answer);
	client->answer = grpc_empty_slice();
}

static void channels_drop(struct etcd_client *client)
{
	for (size_t i = 0; i < client->count; i++) {
		if (client->channels[i])
			grpc_channel_destroy(client->channels[i]);
		client->channels[i] = NULL;
	}
}

void etcd_client_free(struct etcd_client *client)
{
	if (!client)
		return;
	answer_drop(client);
	account_forget(client);
	channels_drop(client);
	if (client->credentials)
		grpc_channel_credentials_release(client->credentials);
	if (client->queue) {
		grpc_completion_queue_shutdown(client->queue);
		grpc_completion_queue_destroy(client->queue);
	}
	grpc_shutdown();
	free(client);
}

void etcd_client_be_patient(struct etcd_client *client, const struct etcd_patience *patience)
{
	client->patience = *patience;
	client->has_answered = true; /* or will */
}

const char *etcd_client_name(const struct etcd_client *client)
{
	return client->endpoints[client->at].name;
}

static grpc_channel *channel_new(const struct etcd_client *client, const struct endpoint *endpoint)
{
	grpc_arg args[] = {
		INT_ARG(GRPC_ARG_MAX_RECEIVE_MESSAGE_LENGTH, -1),
		INT_ARG(GRPC_ARG_MAX_SEND_MESSAGE_LENGTH, -1),
		INT_ARG(GRPC_ARG_KEEPALIVE_TIME_MS, PING_AFTER_MS),
		INT_ARG(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, PING_WAIT_MS),
		INT_ARG(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0), /* a watch may be silent */
		INT_ARG(GRPC_ARG_ENABLE_RETRIES, 0),
		INT_ARG(GRPC_ARG_ENABLE_HTTP_PROXY, 0),
		INT_ARG(GRPC_ARG_SERVICE_CONFIG_DISABLE_RESOLUTION, 1),
		INT_ARG(GRPC_ARG_DNS_ENABLE_SRV_QUERIES, 0),
		INT_ARG(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, CONNECT_MS),
		INT_ARG(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 2000),
	};
	grpc_channel_args all = {.num_args = sizeof(args) / sizeof(*args), .args = args};
	grpc_channel_credentials *plain =
		endpoint->is_secure ? NULL : grpc_insecure_credentials_create();
	grpc_channel *channel =
		grpc_channel_create(endpoint->target, plain ? plain : client->credentials, &all);

	if (plain)
		grpc_channel_credentials_release(plain);
	return channel;
}

grpc_channel *client_channel(struct etcd_client *client)
{
	grpc_channel **channel = &client->channels[client->at];

	if (!*channel)
		*channel = channel_new(client, &client->endpoints[client->at]);
	return *channel;
}

/* --- one call --------------------------------------------------------------------------------- */

void client_begin(struct etcd_client *client, const char *method, grpc_byte_buffer *request,
		  struct client_call *call)
{
	int64_t wait_ms = client->has_answered ? client->patience.call_ms : ETCD_DIAL_MS;
	grpc_byte_buffer *copy = grpc_byte_buffer_copy(request); /* for a call takes it away */

	outgoing_call_init(&call->out, client_channel(client), client->queue, method,
			   outgoing_call_deadline(wait_ms));
	call->token_count = account_metadata(client, &call->token);
	call->is_begun = outgoing_call_start_unary(&call->out,
						   call->token_count ? &call->token : NULL, copy);
	grpc_byte_buffer_destroy(copy);
}

void client_describe_end(const struct etcd_client *client, const struct outgoing_call *call,
			 enum status status, const char *instead, char *problem)
{
	char *details = grpc_slice_to_c_string(call->details);

	etcd_words(etcd_client_name(client), status, *details ? details : instead, problem);
	credentials_words(client, status, problem);
	gpr_free(details);
}

enum status client_end(struct etcd_client *client, struct client_call *call, char *problem)
{
	enum status status;

	if (call->is_begun)
		grpc_completion_queue_pluck(client->queue, &call->out,
					    gpr_inf_future(GPR_CLOCK_MONOTONIC), NULL);
	status = (enum status)call->out.status;
	if (status == STATUS_OK && !client_keep(client, &call->out))
		status = STATUS_INTERNAL;
	if (status != STATUS_OK)
		client_describe_end(client, &call->out, status, "(no error text)", problem);
	if (status != STATUS_OK && etcd_refusal_of(status, problem) == ETCD_LEARNER)
		status = STATUS_UNAVAILABLE; /* so that the next endpoint is tried */
	if (call->token_count)
		grpc_slice_unref(call->token.value);
	outgoing_call_fini(&call->out);
	return status;
}

bool client_keep(struct etcd_client *client, struct outgoing_call *call)
{
	answer_drop(client);
	return outgoing_call_take(call, &client->answer);
}

enum status client_ask_once(struct etcd_client *client, const char *method,
			    grpc_byte_buffer *request, char *problem)
{
	struct client_call call;

	client_begin(client, method, request, &call);
	return client_end(client, &call, problem);
}

/* As the user that was named, if there is one. */
static enum status ask(struct etcd_client *client, const char *method, grpc_byte_buffer *request,
		       char *problem)
{
	enum status status = client->token ? STATUS_OK : account_log_in(client, problem);

	if (status == STATUS_OK)
		status = client_ask_once(client, method, request, problem);
	if (!account_needs_login(client, status, problem))
		return status;
	status = account_log_in(client, problem);
	return status == STATUS_OK ? client_ask_once(client, method, request, problem) : status;
}

bool client_is_transient(enum status status)
{
	return status == STATUS_UNAVAILABLE || status == STATUS_DEADLINE_EXCEEDED;
}

/* Gives the next endpoint time to be connected.  gRPC works on that only while somebody waits for
 * one of its events, so this is no mere sleep. */
static void await_connection(struct etcd_client *client)
{
	grpc_channel *channel = client_channel(client);
	gpr_timespec until = outgoing_call_deadline(CONNECT_MS);
	grpc_connectivity_state state = grpc_channel_check_connectivity_state(channel, 1);

	gpr_sleep_until(
		outgoing_call_deadline(RETRY_MS)); /* it may be connected, and have no leader */
	while (state != GRPC_CHANNEL_READY &&
	       gpr_time_cmp(gpr_now(GPR_CLOCK_MONOTONIC), until) < 0) {
		grpc_channel_watch_connectivity_state(channel, state, until, client->queue, client);
		grpc_completion_queue_pluck(client->queue, client,
					    gpr_inf_future(GPR_CLOCK_MONOTONIC), NULL);
		state = grpc_channel_check_connectivity_state(channel, 1);
	}
}

/* Who renews certificates puts others in the place of the files. */
static void look_at_files(struct etcd_client *client)
{
	grpc_channel_credentials *fresh = NULL;
	char problem[STORE_PROBLEM_BYTES];

	if (!client->credentials || !credentials_changed(&client->access, &client->files) ||
	    etcd_credentials(&client->access, &client->files, &fresh, problem))
		return;
	channels_drop(client);
	grpc_channel_credentials_release(client->credentials);
	client->credentials = fresh;
}

void client_next_endpoint(struct etcd_client *client)
{
	look_at_files(client);
	client->at = (client->at + 1) % client->count;
	if (client->has_answered)
		await_connection(client);
}

static enum status ask_all(struct etcd_client *client, const char *method,
			   grpc_byte_buffer *request, char *problem)
{
	int64_t until = clock_now_ns(&clock_system) + client->patience.again_ms * NS_PER_MS;

	for (size_t tries = 1;; tries++) {
		enum status status = ask(client, method, request, problem);

		if (!client_is_transient(status)) {
			client->has_answered = true;
			return status;
		}
		if (client->has_answered ? clock_now_ns(&clock_system) > until
					 : tries == client->count) {
			client->at = (client->at + 1) % client->count;
			return status;
		}
		client_next_endpoint(client);
	}
}

grpc_byte_buffer *client_pack(const ProtobufCMessage *request)
{
	grpc_slice packed = grpc_slice_malloc(protobuf_c_message_get_packed_size(request));
	grpc_byte_buffer *buffer;

	protobuf_c_message_pack(request, GRPC_SLICE_START_PTR(packed));
	buffer = grpc_raw_byte_buffer_create(&packed, 1);
	grpc_slice_unref(packed);
	return buffer;
}

struct bytes client_answer(const struct etcd_client *client)
{
	return outgoing_call_bytes(&client->answer);
}

enum status client_not_understood(const struct etcd_client *client, char *problem)
{
	problem_say(problem, ERR_MALFORMED,
		    "cannot decode the response from %s. Check that the address belongs to an "
		    "etcd server",
		    etcd_client_name(client));
	return STATUS_INTERNAL;
}

enum status client_no_memory(char *problem)
{
	problem_say(problem, fault(ERR_NOMEM, "a call to an etcd"), "out of memory");
	return STATUS_RESOURCE_EXHAUSTED;
}

void client_read_header(struct bytes header, uint64_t *cluster, int64_t *revision)
{
	struct reader reader = reader_of(header);
	struct field field;

	while (reader_next(&reader, &field))
		if (field.number == 1 && field.type == FIELD_VARINT)
			*cluster = field.value;
		else if (field.number == 3 && field.type == FIELD_VARINT)
			*revision = (int64_t)field.value;
}

enum status client_ask(struct etcd_client *client, const char *method, grpc_byte_buffer *request,
		       char *problem)
{
	enum status status;

	answer_drop(client);
	status = ask_all(client, method, request, problem);
	if (status == STATUS_OK)
		problem[0] = 0; /* of a try before */
	return status;
}

enum status etcd_call(struct etcd_client *client, const char *method,
		      const ProtobufCMessage *request, struct bytes *ret_answer,
		      char problem[STORE_PROBLEM_BYTES])
{
	grpc_byte_buffer *buffer = client_pack(request);
	enum status status = client_ask(client, method, buffer, problem);

	grpc_byte_buffer_destroy(buffer);
	if (status == STATUS_OK)
		*ret_answer = client_answer(client);
	return status;
}
