/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/service/tls_relay.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <poll.h>
#include <sys/socket.h>

/* Returns false if the operation has succeeded, or has failed for good. */
static bool must_wait(struct relay_side *side, int result, int event)
{
	int error;

	if (result > 0)
		return false;
	if (!side->tls) {
		side->events |= event;
		return result < 0 && errno == EAGAIN;
	}
	error = SSL_get_error(side->tls, result);
	ERR_clear_error(); /* The error would be attributed to the other connection too. */
	if (error != SSL_ERROR_WANT_READ && error != SSL_ERROR_WANT_WRITE)
		return false;
	side->events |= error == SSL_ERROR_WANT_READ ? POLLIN : POLLOUT;
	return true;
}

/* Returns false if the receiver has no room for all bytes. */
static bool flush(struct bytes *waiting, struct relay_side *to)
{
	while (waiting->size && !to->is_broken) {
		int sent = to->tls ? SSL_write(to->tls, waiting->data, (int)waiting->size)
				   : (int)send(to->fd, waiting->data, waiting->size, MSG_NOSIGNAL);

		if (must_wait(to, sent, POLLOUT))
			return false;
		to->is_broken = sent <= 0;
		if (sent > 0)
			*waiting = bytes_of(waiting->data + sent, waiting->size - (size_t)sent);
	}
	waiting->size = 0;
	return true;
}

/* Returns whether it has received more bytes, or their end. */
static bool copy(struct relay_side *from, struct relay_side *to)
{
	int size;

	if (!flush(&from->waiting, to) || from->has_ended)
		return false;
	size = from->tls ? SSL_read(from->tls, from->received, sizeof(from->received))
			 : (int)recv(from->fd, from->received, sizeof(from->received), 0);
	if (must_wait(from, size, POLLIN))
		return false;
	from->has_ended = size <= 0;
	from->waiting = bytes_of(from->received, from->has_ended ? 0 : (size_t)size);
	return true;
}

/* The client's socket stays open after the server has finished.  Otherwise the client's next write,
 * such as a ping, would fail, and it would discard the output that it has not read yet. */
enum relay_result tls_relay_step(struct tls_relay *relay)
{
	struct relay_side *client = &relay->client, *server = &relay->server;
	bool has_input, has_output;

	client->events = server->events = 0;
	has_input = copy(client, server);
	if (has_input && relay->rewrite && !relay->rewrite(relay, &client->waiting))
		return RELAY_ENDED;
	has_output = copy(server, client);
	if (has_output && server->has_ended)
		shutdown(client->fd, SHUT_WR);
	if (client->has_ended || client->is_broken)
		return RELAY_ENDED;
	return has_input || has_output ? RELAY_MOVED : RELAY_BLOCKED;
}

void tls_relay_run(SSL *client, SSL *server)
{
	struct pollfd sockets[] = {{.fd = SSL_get_fd(client)}, {.fd = SSL_get_fd(server)}};
	struct tls_relay relay = {.client = {.fd = sockets[0].fd, .tls = client},
				  .server = {.fd = sockets[1].fd, .tls = server}};
	enum relay_result result;

	fcntl(sockets[0].fd, F_SETFL, O_NONBLOCK);
	fcntl(sockets[1].fd, F_SETFL, O_NONBLOCK);
	while ((result = tls_relay_step(&relay)) != RELAY_ENDED) {
		if (result == RELAY_MOVED)
			continue;
		if (sockets[0].revents & (POLLHUP | POLLERR))
			break;
		sockets[0].events = (short)relay.client.events;
		sockets[1].events = (short)relay.server.events;
		poll(sockets, sockets[1].events ? 2 : 1, -1);
	}
	fcntl(sockets[0].fd, F_SETFL, 0);
}
