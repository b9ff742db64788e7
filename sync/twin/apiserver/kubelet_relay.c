/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/apiserver/kubelet_relay.h"

#include "sync/twin/apiserver/child.h"
#include "sync/twin/apiserver/ping_filter.h"
#include "sync/twin/apiserver/site_response.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>

#define INPUT_BYTES SSL3_RT_MAX_PLAIN_LENGTH
#define QUEUE_BYTES_MAX (128 * 1024) /* for the translation of one read, and for pongs */
#define IDLE_MS 20000 /* before the site gets a ping; less than the timeouts of load balancers */

struct kubelet_relay {
	SSL *tls;
	int hub_fd;
	int tls_events, hub_events; /* what the operations that could not proceed are waiting for */
	bool is_apiserver_gone, is_hub_gone, has_failed;
	struct site_response response;
	struct ping_filter pings;
	bool filters_pings;
	struct translator *translator; /* NULL: there is none */
	struct buffer input, output;   /* for the site, and for the API server */
	size_t input_sent, output_sending;
	int64_t site_active_ms;			/* of the last output or ping */
	uint8_t held[SITE_RESPONSE_HELD_BYTES]; /* from the site, and not released yet */
	size_t held_size;
};

static bool has_tls_succeeded(struct kubelet_relay *relay, int result)
{
	int error = SSL_get_error(relay->tls, result);

	if (error == SSL_ERROR_WANT_READ)
		relay->tls_events |= POLLIN;
	else if (error == SSL_ERROR_WANT_WRITE)
		relay->tls_events |= POLLOUT;
	else if (error != SSL_ERROR_NONE)
		relay->is_apiserver_gone = true;
	return error == SSL_ERROR_NONE;
}

static bool queue_output(struct kubelet_relay *relay, size_t size)
{
	struct bytes released = bytes_of(relay->held, size);

	return relay->translator ? translator_from_site(relay->translator, released)
				 : buffer_append(&relay->output, released);
}

static bool queue_end(struct kubelet_relay *relay)
{
	if (relay->response.state == SITE_RESPONSE_HEAD)
		return true;
	return queue_output(relay, site_response_failure(&relay->response, relay->held)) &&
	       (!relay->translator || translator_close(relay->translator));
}

/* Each of the next four functions returns whether it has made progress. */
static bool receive_input(struct kubelet_relay *relay)
{
	uint8_t memory[SPDY_HEAD_BYTES + INPUT_BYTES], *to = memory + SPDY_HEAD_BYTES;
	int size = SSL_read(relay->tls, to, INPUT_BYTES);
	struct bytes input;

	if (!has_tls_succeeded(relay, size))
		return false;
	input = bytes_of(to, (size_t)size);
	if (relay->translator) {
		relay->has_failed |= !translator_from_client(relay->translator, to, input.size);
		return true;
	}
	if (relay->filters_pings)
		input = bytes_of(memory, ping_filter_copy(&relay->pings, input, memory));
	relay->has_failed |= !buffer_append(&relay->input, input);
	return true;
}

static bool send_input(struct kubelet_relay *relay)
{
	size_t left = relay->input.size - relay->input_sent;
	ssize_t size = send(relay->hub_fd, buffer_bytes(&relay->input).data + relay->input_sent,
			    left, MSG_DONTWAIT | MSG_NOSIGNAL);

	if (size < 0 && errno == EAGAIN) {
		relay->hub_events |= POLLOUT;
		return false;
	}
	/* A command may exit without reading its input.  Its output must still be delivered. */
	relay->input_sent += size < 0 ? left : (size_t)size;
	if (relay->input_sent == relay->input.size)
		relay->input_sent = relay->input.size = 0;
	return true;
}

static bool receive_output(struct kubelet_relay *relay)
{
	ssize_t size = recv(relay->hub_fd, relay->held + relay->held_size,
			    sizeof(relay->held) - relay->held_size, MSG_DONTWAIT);
	size_t released;

	if (size < 0 && errno == EAGAIN) {
		relay->hub_events |= POLLIN;
		return false;
	}
	if (size <= 0) {
		relay->is_hub_gone = true;
		relay->has_failed |= !queue_end(relay);
		return true;
	}
	relay->site_active_ms = child_now_ms();
	relay->held_size += (size_t)size;
	released = site_response_release(&relay->response, bytes_of(relay->held, relay->held_size));
	relay->filters_pings |= relay->response.state == SITE_RESPONSE_FRAMES;
	relay->has_failed |= !queue_output(relay, released);
	relay->held_size -= released;
	memmove(relay->held, relay->held + released, relay->held_size);
	return true;
}

static bool send_output(struct kubelet_relay *relay)
{
	struct bytes all = buffer_bytes(&relay->output);

	/* OpenSSL needs the same size when a write is repeated, but a pong may have been added. */
	if (!relay->output_sending)
		relay->output_sending = all.size;
	if (!has_tls_succeeded(relay, SSL_write(relay->tls, all.data, (int)relay->output_sending)))
		return false;
	relay->output.size -= relay->output_sending;
	memmove(relay->output.data + BUFFER_HEADROOM, all.data + relay->output_sending,
		relay->output.size);
	relay->output_sending = 0;
	return true;
}

static void queue_ping(struct kubelet_relay *relay)
{
	uint8_t kept[SPDY_PING_BYTES];
	struct bytes ping = BYTES_LITERAL(SPDY_PING_HEAD "\0\0\0\1");

	if (!relay->translator)
		ping = bytes_of(kept, ping_filter_take(&relay->pings, kept));
	relay->has_failed |= !buffer_append(&relay->input, ping);
}

static void await_sockets(struct kubelet_relay *relay)
{
	struct pollfd sockets[] = {
		{.fd = SSL_get_fd(relay->tls), .events = (short)relay->tls_events},
		{.fd = relay->hub_events ? relay->hub_fd : -1, .events = (short)relay->hub_events},
	};
	bool is_idle = relay->hub_events == POLLIN; /* Both buffers are waiting for data. */
	bool may_ping =
		is_idle && (relay->translator ? relay->filters_pings : relay->pings.has_ping);
	/* The client's own pings end this wait, so they must not restart it. */
	int64_t left_ms = relay->site_active_ms + IDLE_MS - child_now_ms();

	if (may_ping && left_ms <= 0) {
		relay->site_active_ms = child_now_ms();
		queue_ping(relay);
		return;
	}
	poll(sockets, 2, may_ping ? (int)left_ms : -1);
	if (!relay->tls_events && sockets[0].revents)
		relay->is_apiserver_gone = true;
}

/* A WebSocket client confirms the end when it has read all output.  If the API server closed its
 * socket before that, the client's next ping would reset the connection. */
static bool is_finished(const struct kubelet_relay *relay)
{
	if (relay->is_apiserver_gone || relay->has_failed)
		return true;
	if (relay->output.size)
		return false;
	if (relay->translator && relay->translator->site.has_responded)
		return relay->translator->client.has_closed && !relay->input.size;
	return relay->is_hub_gone;
}

enum kubelet_relay_end kubelet_relay_run(SSL *apiserver, int hub_fd,
					 const struct translator *translator)
{
	struct kubelet_relay relay = {.tls = apiserver,
				      .hub_fd = hub_fd,
				      .input = BUFFER_INIT(QUEUE_BYTES_MAX),
				      .output = BUFFER_INIT(QUEUE_BYTES_MAX)};
	struct translator running;

	if (translator) {
		running = *translator;
		running.to_site = &relay.input;
		running.to_client = &relay.output;
		relay.translator = &running;
	}
	SSL_set_mode(apiserver, SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
	fcntl(SSL_get_fd(apiserver), F_SETFL, O_NONBLOCK);
	while (!is_finished(&relay)) {
		bool has_moved;

		relay.tls_events = relay.hub_events = 0;
		has_moved = relay.input.size ? send_input(&relay) : receive_input(&relay);
		if (relay.output.size)
			has_moved |= send_output(&relay);
		else if (!relay.is_hub_gone)
			has_moved |= receive_output(&relay);
		if (!has_moved && !relay.is_apiserver_gone)
			await_sockets(&relay);
	}
	fcntl(SSL_get_fd(apiserver), F_SETFL, 0);
	buffer_fini(&relay.input);
	buffer_fini(&relay.output);
	if (relay.is_apiserver_gone)
		return KUBELET_RELAY_DONE;
	if (relay.response.state == SITE_RESPONSE_HEAD)
		return KUBELET_RELAY_NO_RESPONSE;
	return site_response_is_cut_log(&relay.response) ? KUBELET_RELAY_CUT_LOG
							 : KUBELET_RELAY_DONE;
}
