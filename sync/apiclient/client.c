/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/apiclient/client.h"

#include "shim/base/list.h"

#include <assert.h>
#include <stdlib.h>

#define IDLE_MS 5000
#define READ_BYTES 16384 /* one TLS record */

static void on_closed(uv_handle_t *handle)
{
	struct api_connection *connection = container_of(handle, struct api_connection, poll);

	api_connection_fini(connection);
	free(connection);
}

static void disconnect(struct api_client *client)
{
	if (client->connection)
		uv_close((uv_handle_t *)&client->connection->poll, on_closed);
	client->connection = NULL;
	client->is_outdated = false;
}

void api_client_close(struct api_client *client)
{
	disconnect(client);
	loop_timer_stop(&client->timer);
	buffer_fini(&client->request);
	buffer_fini(&client->response.body);
	client->is_busy = false;
}

void api_client_reconnect(struct api_client *client)
{
	client->is_outdated = true;
}

/* --- the end of a call ------------------------------------------------------------------------ */

static void on_timer(struct loop_timer *timer)
{
	struct api_client *client = container_of(timer, struct api_client, timer);
	bool was_busy = client->is_busy;
	char failure[PROBLEM_BYTES];

	memcpy(failure, client->failure, sizeof(failure));
	api_client_close(client);
	if (was_busy)
		client->answered(client, 0, bytes_of_string(failure));
}

static void describe_failure(struct api_client *client, const char *cause)
{
	snprintf(client->failure, sizeof(client->failure),
		 "cannot call the site's API server at %s: %s", client->server.host_port, cause);
}

static void fail(struct api_client *client, const char *cause)
{
	describe_failure(client, cause);
	disconnect(client);
	loop_timer_start(client->loop, &client->timer, 0, 0);
}

static void finish(struct api_client *client)
{
	struct api_response response = client->response;

	if (!response.keeps_connection || client->request_sent < client->request.size)
		disconnect(client);
	buffer_fini(&client->request);
	client->response = (struct api_response){0};
	client->is_busy = false;
	loop_timer_start(client->loop, &client->timer, IDLE_MS, 0);
	client->answered(client, response.status, buffer_bytes(&response.body));
	buffer_fini(&response.body);
}

/* --- the exchange ----------------------------------------------------------------------------- */

/* Returns whether the call continues. */
static bool receive(struct api_client *client)
{
	uint8_t data[READ_BYTES];
	ssize_t size;

	do {
		size = api_connection_read(client->connection, data, sizeof(data));
		if (size == API_AGAIN)
			return true;
	} while (api_response_parse(&client->response, bytes_of(data, (size_t)size)));
	if (client->response.is_complete)
		finish(client);
	else
		fail(client, size ? "the response is malformed or too large"
				  : api_connection_cause(client->connection));
	return false;
}

static void on_poll(uv_poll_t *poll, int status, int events);

/* Reading comes first, because a server may refuse a request before it has read the body. */
static void exchange(struct api_client *client)
{
	struct api_connection *connection = client->connection;
	struct bytes request = buffer_bytes(&client->request);

	if (!receive(client))
		return;
	while (client->request_sent < request.size) {
		ssize_t size = api_connection_write(connection,
						    bytes_of(request.data + client->request_sent,
							     request.size - client->request_sent));

		if (size == API_AGAIN)
			break;
		if (!size) {
			fail(client, api_connection_cause(connection));
			return;
		}
		client->request_sent += (size_t)size;
	}
	uv_poll_start(&connection->poll,
		      UV_READABLE | (SSL_want_write(connection->tls) ? UV_WRITABLE : 0), on_poll);
}

static void on_poll(uv_poll_t *poll, int status, int events)
{
	struct api_client *client = poll->data;

	(void)status; /* The next read or write reports the error. */
	(void)events;
	if (client->is_busy)
		exchange(client);
	else
		api_client_close(client); /* The server has closed the idle connection. */
}

/* --- the start of a call ---------------------------------------------------------------------- */

/* Returns NULL, or the cause of a failure. */
static const char *open_connection(struct api_client *client, const struct api_call *call)
{
	struct api_connection *connection = calloc(1, sizeof(*connection));
	SSL_CTX *tls = api_tls_new(call->ca);
	const char *cause = NULL;

	if (!connection || !tls || !call->credential->certificate ||
	    SSL_CTX_use_cert_and_key(tls, call->credential->certificate, call->credential->key,
				     NULL, 1) != 1)
		cause = "the cluster's CA or kedge's certificate cannot be loaded";
	else if (!api_connection_open(connection, client->loop, call->server, tls))
		cause = api_connection_cause(connection);
	SSL_CTX_free(tls);
	if (cause) {
		api_connection_fini(connection);
		free(connection);
		return cause;
	}
	connection->poll.data = client;
	client->connection = connection;
	return NULL;
}

/* A path contains names from the hub, which must not be able to end the request line. */
static bool build_request(struct api_client *client, const struct api_call *call)
{
	for (size_t i = 0; i < call->path.size; i++)
		if (call->path.data[i] <= ' ' || call->path.data[i] > '~')
			return false;
	return buffer_append_format(&client->request,
				    "%s %.*s HTTP/1.1\r\nHost: %s\r\nUser-Agent: kedge\r\n"
				    "Accept: application/json\r\nContent-Type: %s\r\n"
				    "Content-Length: %zu\r\n\r\n",
				    call->method, (int)call->path.size,
				    (const char *)call->path.data, client->server.host_port,
				    call->content_type ? call->content_type : "application/json",
				    call->body.size) &&
	       buffer_append(&client->request, call->body);
}

void api_client_call(struct api_client *client, const struct api_call *call)
{
	const char *cause = NULL;

	assert(!client->is_busy);
	if (client->is_outdated)
		disconnect(client);
	client->is_busy = true;
	client->server = *call->server;
	client->timer.fn = on_timer;
	client->request = BUFFER_INIT(API_BODY_BYTES_MAX);
	client->request_sent = 0;
	api_response_init(&client->response, API_BODY_BYTES_MAX);
	if (!build_request(client, call))
		cause = "the request is too large, or its path is invalid";
	else if (!client->connection)
		cause = open_connection(client, call);
	if (cause) {
		fail(client, cause);
		return;
	}
	describe_failure(client, "it did not respond in time");
	loop_timer_start(client->loop, &client->timer, API_CALL_MS, 0);
	uv_poll_start(&client->connection->poll, UV_WRITABLE, on_poll);
}
