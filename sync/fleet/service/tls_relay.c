/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/service/tls_relay.h"

#include <fcntl.h>
#include <openssl/err.h>
#include <poll.h>
#include <stdbool.h>
#include <sys/socket.h>

struct relay_direction {
	SSL *from, *to;
	struct pollfd *from_socket, *to_socket;
	bool has_ended; /* `from` sends nothing more */
	bool is_broken; /* `to` accepts nothing more, so the bytes are discarded */
	int size;
	char bytes[SSL3_RT_MAX_PLAIN_LENGTH];
};

/* Returns false if the operation has failed for good. */
static bool must_wait(const SSL *tls, int result, struct pollfd *socket)
{
	int error = SSL_get_error(tls, result);

	ERR_clear_error(); /* The error would be attributed to the other connection too. */
	if (error != SSL_ERROR_WANT_READ && error != SSL_ERROR_WANT_WRITE)
		return false;
	socket->events |= error == SSL_ERROR_WANT_READ ? POLLIN : POLLOUT;
	return true;
}

/* Returns whether it has made progress. */
static bool copy(struct relay_direction *direction)
{
	int result;

	if (direction->size && !direction->is_broken) {
		result = SSL_write(direction->to, direction->bytes, direction->size);
		if (result <= 0 && must_wait(direction->to, result, direction->to_socket))
			return false;
		direction->is_broken = result <= 0;
	}
	direction->size = 0;
	if (direction->has_ended)
		return false;
	result = SSL_read(direction->from, direction->bytes, sizeof(direction->bytes));
	if (result <= 0 && must_wait(direction->from, result, direction->from_socket))
		return false;
	direction->size = result > 0 ? result : 0;
	direction->has_ended = result <= 0;
	return true;
}

/* The client's socket stays open after the server has finished.  Otherwise the client's next write,
 * such as a ping, would fail, and it would discard the output that it has not read yet. */
void tls_relay_run(SSL *client, SSL *server)
{
	struct pollfd sockets[] = {{.fd = SSL_get_fd(client)}, {.fd = SSL_get_fd(server)}};
	struct relay_direction input = {
		.from = client, .to = server, .from_socket = sockets, .to_socket = sockets + 1};
	struct relay_direction output = {
		.from = server, .to = client, .from_socket = sockets + 1, .to_socket = sockets};

	fcntl(sockets[0].fd, F_SETFL, O_NONBLOCK);
	fcntl(sockets[1].fd, F_SETFL, O_NONBLOCK);
	while (!input.has_ended && !output.is_broken) {
		bool has_moved, has_hung_up = sockets[0].revents & (POLLHUP | POLLERR);

		sockets[0].events = sockets[1].events = 0;
		has_moved = copy(&input);
		has_moved |= copy(&output);
		if (output.has_ended && has_moved)
			shutdown(sockets[0].fd, SHUT_WR);
		if (has_moved)
			continue;
		if (has_hung_up)
			break;
		poll(sockets, sockets[1].events ? 2 : 1, -1);
	}
	fcntl(sockets[0].fd, F_SETFL, 0);
}
