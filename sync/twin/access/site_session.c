/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/access/site_session.h"

#include "sync/twin/access/response.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <unistd.h>

#define HEAD_BYTES_MAX (3 * ACCESS_REQUEST_BYTES_MAX + ACCESS_TOKEN_BYTES_MAX + KIB)
#define NAMESPACE_BYTES 64

struct site_session {
	struct access_session session;
	struct access_usage usage;
	struct access_server server;
	char namespace[NAMESPACE_BYTES];
	struct loop *loop;
	struct loop_timer timer; /* for the response, and after the hub has ended the session */
	uv_poll_t poll;
	int fd;
	SSL *tls;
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

static ssize_t result_of(const struct site_session *site, int size)
{
	int reason = SSL_get_error(site->tls, size);

	if (size > 0)
		return size;
	return reason == SSL_ERROR_WANT_READ || reason == SSL_ERROR_WANT_WRITE ? ACCESS_AGAIN : 0;
}

static ssize_t read_tls(struct site_session *site, void *to, size_t size)
{
	ERR_clear_error();
	return result_of(site, SSL_read(site->tls, to, (int)size));
}

static ssize_t read_server(struct access_session *session, void *to, size_t size)
{
	struct site_session *site = owner_of(session);
	size_t left = site->response.size - site->response_sent;

	if (!left)
		return read_tls(site, to, size);
	if (size > left)
		size = left;
	memcpy(to, buffer_bytes(&site->response).data + site->response_sent, size);
	site->response_sent += size;
	return (ssize_t)size;
}

static ssize_t write_server(struct access_session *session, struct bytes data)
{
	struct site_session *site = owner_of(session);

	ERR_clear_error();
	errno = 0;
	return result_of(site, SSL_write(site->tls, data.data, (int)data.size));
}

static void wait_for_server(struct access_session *session, bool for_read, bool for_write)
{
	struct site_session *site = owner_of(session);

	if (session->has_peer_ended && !site->timer.loop)
		loop_timer_start(site->loop, &site->timer, ACCESS_LINGER_MS, 0);
	uv_poll_start(&site->poll, (for_read ? UV_READABLE : 0) | (for_write ? UV_WRITABLE : 0),
		      on_poll);
}

static void site_session_free(struct site_session *site)
{
	SSL_free(site->tls);
	ERR_clear_error();
	if (site->fd >= 0)
		close(site->fd);
	buffer_fini(&site->request);
	buffer_fini(&site->response);
	free(site);
}

static void on_closed(uv_handle_t *handle)
{
	site_session_free(container_of(handle, struct site_session, poll));
}

static void close_server(struct access_session *session, const struct access_error *error)
{
	struct site_session *site = owner_of(session);

	access_usage_ended(&site->usage, session, error);
	loop_timer_stop(&site->timer);
	uv_close((uv_handle_t *)&site->poll, on_closed);
}

/* --- the request and its response ------------------------------------------------------------- */

static bool fail_to_connect(const struct site_session *site, struct access_error *error)
{
	const char *cause = errno ? strerror(errno) : "the TLS handshake failed";

	if (site->tls && SSL_get_verify_result(site->tls) != X509_V_OK)
		cause = X509_verify_cert_error_string(SSL_get_verify_result(site->tls));
	return access_fail(error, HTTP_STATUS_BAD_GATEWAY,
			   "the site cannot connect to its API server at %s: %s. Check that "
			   "Kubernetes runs there, and that `pod-access-server` is its address",
			   site->server.host_port, cause);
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
	       (size = read_tls(site, data, sizeof(data))) != ACCESS_AGAIN) {
		bool is_final =
			!size || !buffer_append(&site->response, bytes_of(data, (size_t)size));

		result = access_response_check(site->usage.verb, buffer_bytes(&site->response),
					       is_final, error);
	}
	return result;
}

static void on_poll(uv_poll_t *poll, int status, int events)
{
	struct site_session *site = container_of(poll, struct site_session, poll);
	struct access_error error;

	(void)status; /* The next read or write reports the error. */
	(void)events;
	if (site->session.is_accepted) {
		access_session_ready(&site->session);
		return;
	}
	switch (exchange(site, &error)) {
	case ACCESS_RESPONSE_INCOMPLETE:
		wait_for_server(&site->session, !SSL_want_write(site->tls),
				SSL_want_write(site->tls));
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
	const struct sockaddr_storage *address = &site->server.address;
	struct bytes token = buffer_bytes(&account->token);

	site->fd = socket(address->ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (site->fd < 0)
		return false;
	setsockopt(site->fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
	if (connect(site->fd, (const struct sockaddr *)address, sizeof(*address)) &&
	    errno != EINPROGRESS)
		return false;
	site->tls = SSL_new(account->tls);
	errno = ENOMEM;
	if (!site->tls || SSL_set_fd(site->tls, site->fd) != 1 ||
	    X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(site->tls), site->server.ip) != 1)
		return false;
	SSL_set_mode(site->tls, SSL_MODE_ENABLE_PARTIAL_WRITE |
					SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
					SSL_MODE_RELEASE_BUFFERS);
	SSL_set_connect_state(site->tls);
	return buffer_append_format(&site->request,
				    "Host: %s\r\nUser-Agent: kedge-pod-access\r\n"
				    "Authorization: Bearer %.*s\r\n\r\n",
				    site->server.host_port, (int)token.size,
				    (const char *)token.data) &&
	       !uv_poll_init(loop_uv(site->loop), &site->poll, site->fd);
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
		.fd = -1,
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
