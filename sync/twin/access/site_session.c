/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/access/site_session.h"

#include "sync/twin/access/response.h"

#include <assert.h>
#include <errno.h>

#define HEAD_BYTES_MAX (3 * ACCESS_REQUEST_BYTES_MAX + ACCESS_TOKEN_BYTES_MAX + KIB)
#define NAMESPACE_BYTES 64

/* NOLINTNEXTLINE(misc-redundant-expression) */
static_assert(API_AGAIN == ACCESS_AGAIN, "a session returns the results of its connection");

struct site_session {
	struct access_session session;
	struct access_usage usage;
	struct api_server server;
	char namespace[NAMESPACE_BYTES];
	struct loop *loop;
	struct loop_timer timer; /* for the response, and after the hub has ended the session */
	struct api_connection connection;
	struct buffer request; /* freed when it has been sent */
	size_t request_sent;
	struct buffer response; /* what was read before the session was accepted */
	size_t response_sent;
};

static void on_poll(uv_poll_t *poll, int status, int events);

static struct site_session *owner_of(struct access_session *session)
{
	return container_of(session, struct site_session, session);
}

/* --- the connection --------------------------------------------------------------------------- */

static ssize_t read_server(struct access_session *session, void *to, size_t size)
{
	struct site_session *site = owner_of(session);
	size_t left = site->response.size - site->response_sent;

	if (!left)
		return api_connection_read(&site->connection, to, size);
	if (size > left)
		size = left;
	memcpy(to, buffer_bytes(&site->response).data + site->response_sent, size);
	site->response_sent += size;
	return (ssize_t)size;
}

static ssize_t write_server(struct access_session *session, struct bytes data)
{
	return api_connection_write(&owner_of(session)->connection, data);
}

static void wait_for_server(struct access_session *session, bool for_read, bool for_write)
{
	struct site_session *site = owner_of(session);

	if (session->has_peer_ended && !site->timer.loop)
		loop_timer_start(site->loop, &site->timer, ACCESS_LINGER_MS, 0);
	uv_poll_start(&site->connection.poll,
		      (for_read ? UV_READABLE : 0) | (for_write ? UV_WRITABLE : 0), on_poll);
}

static void site_session_free(struct site_session *site)
{
	api_connection_fini(&site->connection);
	buffer_fini(&site->request);
	buffer_fini(&site->response);
	free(site);
}

static void on_closed(uv_handle_t *handle)
{
	site_session_free(container_of(handle, struct site_session, connection.poll));
}

static void close_server(struct access_session *session, const struct access_error *error)
{
	struct site_session *site = owner_of(session);

	access_usage_ended(&site->usage, session, error);
	loop_timer_stop(&site->timer);
	uv_close((uv_handle_t *)&site->connection.poll, on_closed);
}

/* --- the request and its response ------------------------------------------------------------- */

static bool fail_to_connect(const struct site_session *site, struct access_error *error)
{
	return access_fail(error, HTTP_STATUS_BAD_GATEWAY,
			   "the site cannot connect to its API server at %s: %s. Check that "
			   "Kubernetes runs there, and that `pod-access-server` is its address",
			   site->server.host_port, api_connection_cause(&site->connection));
}

/* The first write performs the handshake, so the token is sent only to a verified server. */
static enum access_response exchange(struct site_session *site, struct access_error *error)
{
	enum access_response result = ACCESS_RESPONSE_INCOMPLETE;
	struct bytes request = buffer_bytes(&site->request);
	uint8_t data[ACCESS_DATA_BYTES_MAX];
	ssize_t size;

	while (site->request_sent < request.size) {
		size = write_server(&site->session, bytes_of(request.data + site->request_sent,
							     request.size - site->request_sent));
		if (size == ACCESS_AGAIN)
			return ACCESS_RESPONSE_INCOMPLETE;
		if (!size) {
			fail_to_connect(site, error);
			return ACCESS_RESPONSE_REFUSED;
		}
		site->request_sent += (size_t)size;
	}
	buffer_fini(&site->request);
	while (result == ACCESS_RESPONSE_INCOMPLETE &&
	       (size = api_connection_read(&site->connection, data, sizeof(data))) !=
		       ACCESS_AGAIN) {
		bool is_final =
			!size || !buffer_append(&site->response, bytes_of(data, (size_t)size));

		result = access_response_check(site->usage.verb, buffer_bytes(&site->response),
					       is_final, error);
	}
	return result;
}

static void on_poll(uv_poll_t *poll, int status, int events)
{
	struct site_session *site = container_of(poll, struct site_session, connection.poll);
	struct access_error error;

	(void)status; /* The next read or write reports the error. */
	(void)events;
	if (site->session.is_accepted) {
		access_session_ready(&site->session);
		return;
	}
	switch (exchange(site, &error)) {
	case ACCESS_RESPONSE_INCOMPLETE:
		wait_for_server(&site->session, !SSL_want_write(site->connection.tls),
				SSL_want_write(site->connection.tls));
		break;
	case ACCESS_RESPONSE_ACCEPTED:
		loop_timer_stop(&site->timer);
		access_usage_started(&site->usage);
		access_session_accept(&site->session);
		break;
	case ACCESS_RESPONSE_REFUSED:
		access_session_end(&site->session, &error);
		break;
	}
}

static void on_timeout(struct loop_timer *timer)
{
	static const struct access_error silent = {
		.status = HTTP_STATUS_GATEWAY_TIMEOUT,
		.text = "the site's API server did not answer in time. Check "
			"that it runs, and that it can reach the Pod's node"};
	static const struct access_error unread = {.status = HTTP_STATUS_GATEWAY_TIMEOUT,
						   .text = "the Pod did not read all its input"};
	struct access_session *session = &container_of(timer, struct site_session, timer)->session;

	access_session_end(session, session->is_accepted ? &unread : &silent);
}

/* --- starting and ending ---------------------------------------------------------------------- */

/* On a failure, errno has the cause. */
static bool dial(struct site_session *site, const struct access_account *account)
{
	struct bytes token = buffer_bytes(&account->token);

	errno = ENOMEM;
	return buffer_append_format(&site->request,
				    "Host: %s\r\nUser-Agent: kedge-pod-access\r\n"
				    "Authorization: Bearer %.*s\r\n\r\n",
				    site->server.host_port, (int)token.size,
				    (const char *)token.data) &&
	       api_connection_open(&site->connection, site->loop, &site->server, account->tls);
}

bool site_session_start(const struct site_session_config *config, const struct access_message *open,
			struct access_error *error)
{
	static const struct access_session_ops ops = {.read = read_server,
						      .write = write_server,
						      .wait = wait_for_server,
						      .close = close_server};
	const struct access_request *request = &open->request;
	struct site_session *site = malloc(sizeof(*site));

	if (!site)
		return access_fail(error, HTTP_STATUS_SERVICE_UNAVAILABLE,
				   "the site is out of memory");
	*site = (struct site_session){
		.session = {.ops = &ops, .discards = request->verb == ACCESS_LOGS},
		.usage = *config->usage,
		.server = *config->server,
		.loop = config->loop,
		.timer.fn = on_timeout,
		.request = BUFFER_INIT(HEAD_BYTES_MAX),
		.response = BUFFER_INIT(ACCESS_RESPONSE_BYTES_MAX),
	};
	if (!access_request_build(request, &site->request, error) ||
	    !(dial(site, config->account) || fail_to_connect(site, error))) {
		site_session_free(site);
		return false;
	}
	snprintf(site->namespace, sizeof(site->namespace), "%.*s", (int)request->namespace.size,
		 (const char *)request->namespace.data);
	access_session_add(&site->session, config->channel, open->session);
	loop_timer_start(site->loop, &site->timer, ACCESS_RESPONSE_MS, 0);
	wait_for_server(&site->session, false, true);
	return true;
}

void site_sessions_enforce(struct access_channel *channel, const struct access_policy *policy)
{
	list_for_each_safe (node, next, &channel->sessions) {
		struct site_session *site = container_of(node, struct site_session, session.node);
		struct access_error error;

		if (!access_policy_allows(policy, site->usage.verb,
					  bytes_of_string(site->namespace), &error))
			access_session_end(&site->session, &error);
	}
}
