/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/access/hub_session.h"

#include "shim/base/plain.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define HTTP_STATUS_LAST 599

struct hub_session {
	struct access_session session;
	struct access_usage usage;
	struct loop *loop;
	struct loop_timer timer; /* for the site's answer, and after the client has left */
	uv_poll_t poll;
	int fd;
	bool has_client_left;
};

static struct hub_session *owner_of(struct access_session *session)
{
	return container_of(session, struct hub_session, session);
}

/* The error may come from a site.  The socket is still empty, so the line fits. */
static void send_error(int fd, const struct access_error *error)
{
	bool is_valid =
		error->status >= HTTP_STATUS_BAD_REQUEST && error->status <= HTTP_STATUS_LAST;
	struct bytes text = bytes_of_string(error->text);
	char line[ACCESS_LINE_BYTES - 1];
	size_t size = (size_t)snprintf(line, sizeof(line), "%u ",
				       is_valid ? error->status : HTTP_STATUS_BAD_GATEWAY);

	size += plain_copy(line + size, sizeof(line) - size, PLAIN_TEXT, &text);
	line[size] = '\n';
	send(fd, line, size + 1, MSG_NOSIGNAL);
}

void hub_session_refuse(int fd, const struct access_usage *usage, const struct access_error *error)
{
	access_usage_refused(usage, error);
	send_error(fd, error);
	close(fd);
}

static ssize_t result_of(ssize_t size)
{
	if (size >= 0)
		return size;
	return errno == EAGAIN || errno == EINTR ? ACCESS_AGAIN : 0;
}

static ssize_t read_client(struct access_session *session, void *to, size_t size)
{
	return result_of(recv(owner_of(session)->fd, to, size, 0));
}

static ssize_t write_client(struct access_session *session, struct bytes data)
{
	return result_of(send(owner_of(session)->fd, data.data, data.size, MSG_NOSIGNAL));
}

static void on_timeout(struct loop_timer *timer)
{
	static const struct access_error silent = {
		.status = HTTP_STATUS_GATEWAY_TIMEOUT,
		.text = "the site did not answer in time, but the command may still start. Its "
			"connection "
			"may be busy with sync; check `kedge status`"};
	static const struct access_error unsent = {
		.status = HTTP_STATUS_GATEWAY_TIMEOUT,
		.text = "the client left before all its input was sent"};
	struct access_session *session = &container_of(timer, struct hub_session, timer)->session;

	access_session_end(session, session->is_accepted ? &unsent : &silent);
}

static void on_poll(uv_poll_t *poll, int status, int events)
{
	struct hub_session *hub = container_of(poll, struct hub_session, poll);

	if (!hub->session.is_accepted) { /* The only event so far is a disconnect. */
		access_session_end(&hub->session, NULL);
		return;
	}
	/* Without credit, the session would never read as far as the end of the connection. */
	if (!hub->has_client_left && (status || (events & UV_DISCONNECT))) {
		hub->has_client_left = true;
		loop_timer_start(hub->loop, &hub->timer, ACCESS_LINGER_MS, 0);
	}
	access_session_ready(&hub->session);
}

static void wait_for_client(struct access_session *session, bool for_read, bool for_write)
{
	struct hub_session *hub = owner_of(session);
	int events = (for_read ? UV_READABLE : 0) | (for_write ? UV_WRITABLE : 0);

	uv_poll_start(&hub->poll, events | (hub->has_client_left ? 0 : UV_DISCONNECT), on_poll);
}

static void on_accepted(struct access_session *session)
{
	loop_timer_stop(&owner_of(session)->timer);
	access_usage_started(&owner_of(session)->usage);
	write_client(session, BYTES_LITERAL("0\n"));
}

static void on_closed(uv_handle_t *handle)
{
	struct hub_session *hub = container_of(handle, struct hub_session, poll);

	close(hub->fd);
	free(hub);
}

static void close_client(struct access_session *session, const struct access_error *error)
{
	static const struct access_error unanswered = {
		.status = HTTP_STATUS_BAD_GATEWAY, .text = "the session ended without a response"};
	struct hub_session *hub = owner_of(session);

	access_usage_ended(&hub->usage, session, error);
	if (!session->is_accepted)
		send_error(hub->fd, error ? error : &unanswered);
	loop_timer_stop(&hub->timer);
	uv_close((uv_handle_t *)&hub->poll, on_closed);
}

void hub_session_start(struct loop *loop, struct access_channel *channel, int fd,
		       const struct access_request *request, const struct access_usage *usage)
{
	static const struct access_session_ops ops = {.read = read_client,
						      .write = write_client,
						      .wait = wait_for_client,
						      .accepted = on_accepted,
						      .close = close_client};
	static const struct access_error no_memory = {.status = HTTP_STATUS_SERVICE_UNAVAILABLE,
						      .text = "the hub is out of memory"};
	struct hub_session *hub = calloc(1, sizeof(*hub));

	if (!hub || uv_poll_init(loop_uv(loop), &hub->poll, fd)) {
		free(hub);
		hub_session_refuse(fd, usage, &no_memory);
		return;
	}
	/* What the kernel buffers for a reader that has stopped has crossed the link in vain. */
	setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &(int){ACCESS_SOCKET_BYTES}, sizeof(int));
	hub->session.ops = &ops;
	hub->usage = *usage;
	hub->loop = loop;
	hub->fd = fd;
	hub->timer.fn = on_timeout;
	loop_timer_start(loop, &hub->timer, ACCESS_OPEN_MS, 0);
	wait_for_client(&hub->session, false, false);
	access_session_open(&hub->session, channel, request);
}
