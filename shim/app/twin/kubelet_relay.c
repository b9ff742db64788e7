/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/twin/kubelet_relay.h"

#include "shim/app/twin/ping_filter.h"
#include "shim/app/twin/site_response.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>

#define INPUT_BYTES SSL3_RT_MAX_PLAIN_LENGTH
#define IDLE_MS 20000 /* before a ping is passed on; less than the timeouts of load balancers */

struct kubelet_relay {
	SSL *tls;
	int hub_fd;
	int tls_events, hub_events; /* what the operations that could not proceed are waiting for */
	bool is_apiserver_gone, is_hub_gone;
	struct site_response response;
	struct ping_filter pings;
	bool filters_pings;
	size_t input_size, input_sent;
	size_t output_size, output_released;
	uint8_t input[SPDY_HEAD_BYTES + INPUT_BYTES]; /* for the site */
	uint8_t output[SITE_RESPONSE_HELD_BYTES];     /* from the site */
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

/* Each of the next four functions returns whether it has made progress. */
static bool receive_input(struct kubelet_relay *relay)
{
	uint8_t *to = relay->filters_pings ? relay->input + SPDY_HEAD_BYTES : relay->input;
	int size = SSL_read(relay->tls, to, INPUT_BYTES);

	if (!has_tls_succeeded(relay, size))
		return false;
	relay->input_size = (size_t)size;
	relay->input_sent = 0;
	if (relay->filters_pings)
		relay->input_size =
			ping_filter_copy(&relay->pings, bytes_of(to, (size_t)size), relay->input);
	return true;
}

static bool send_input(struct kubelet_relay *relay)
{
	size_t left = relay->input_size - relay->input_sent;
	ssize_t size = send(relay->hub_fd, relay->input + relay->input_sent, left,
			    MSG_DONTWAIT | MSG_NOSIGNAL);

	if (size < 0 && errno == EAGAIN) {
		relay->hub_events |= POLLOUT;
		return false;
	}
	/* A command may exit without reading its input.  Its output must still be delivered. */
	relay->input_sent += size < 0 ? left : (size_t)size;
	return true;
}

static bool receive_output(struct kubelet_relay *relay)
{
	ssize_t size = recv(relay->hub_fd, relay->output + relay->output_size,
			    sizeof(relay->output) - relay->output_size, MSG_DONTWAIT);

	if (size < 0 && errno == EAGAIN) {
		relay->hub_events |= POLLIN;
		return false;
	}
	if (size > 0) {
		relay->output_size += (size_t)size;
		relay->output_released = site_response_release(
			&relay->response, bytes_of(relay->output, relay->output_size));
		relay->filters_pings |= relay->response.state == SITE_RESPONSE_FRAMES;
	} else {
		relay->is_hub_gone = true;
		relay->output_size = site_response_failure(&relay->response, relay->output);
		relay->output_released = relay->output_size;
	}
	return true;
}

static bool send_output(struct kubelet_relay *relay)
{
	size_t size = relay->output_released;

	if (!has_tls_succeeded(relay, SSL_write(relay->tls, relay->output, (int)size)))
		return false;
	relay->output_size -= size;
	relay->output_released = 0;
	memmove(relay->output, relay->output + size, relay->output_size);
	return true;
}

static void await_sockets(struct kubelet_relay *relay)
{
	struct pollfd sockets[] = {
		{.fd = SSL_get_fd(relay->tls), .events = (short)relay->tls_events},
		{.fd = relay->hub_events ? relay->hub_fd : -1, .events = (short)relay->hub_events},
	};
	bool is_idle = relay->hub_events == POLLIN; /* Both buffers are waiting for data. */

	if (!poll(sockets, 2, is_idle && relay->pings.has_ping ? IDLE_MS : -1)) {
		relay->input_size = ping_filter_take(&relay->pings, relay->input);
		relay->input_sent = 0;
	}
	if (!relay->tls_events && sockets[0].revents)
		relay->is_apiserver_gone = true;
}

enum kubelet_relay_end kubelet_relay_run(SSL *apiserver, int hub_fd)
{
	struct kubelet_relay relay = {.tls = apiserver, .hub_fd = hub_fd};

	fcntl(SSL_get_fd(apiserver), F_SETFL, O_NONBLOCK);
	while (!relay.is_apiserver_gone && (!relay.is_hub_gone || relay.output_released)) {
		bool has_moved;

		relay.tls_events = relay.hub_events = 0;
		has_moved = relay.input_sent < relay.input_size ? send_input(&relay)
								: receive_input(&relay);
		has_moved |= relay.output_released ? send_output(&relay) : receive_output(&relay);
		if (!has_moved && !relay.is_apiserver_gone)
			await_sockets(&relay);
	}
	fcntl(SSL_get_fd(apiserver), F_SETFL, 0);
	if (relay.is_apiserver_gone)
		return KUBELET_RELAY_DONE;
	if (relay.response.state == SITE_RESPONSE_HEAD)
		return KUBELET_RELAY_NO_RESPONSE;
	return site_response_is_cut_log(&relay.response) ? KUBELET_RELAY_CUT_LOG
							 : KUBELET_RELAY_DONE;
}
