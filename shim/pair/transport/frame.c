/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/transport/frame.h"

#include "shim/base/limits.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define READS_MAX 16 /* per event, so that other sockets are served too */
#define INPUT_BYTES (64 * KIB)
#define OUT_BYTES_MAX MIB
#define SEND_BYTES (96 * KIB) /* batched per send(), because each one wakes the peer */

struct frame_queued {
	struct frame_queued *next;
	size_t size;
	size_t sent;
	uint8_t data[];
};

/* --- sending, under the lock ------------------------------------------------------------------ */

static void put_number(uint8_t *at, uint64_t number, size_t count)
{
	for (size_t i = 0; i < count; i++)
		at[i] = (uint8_t)(number >> 8 * i);
}

static uint64_t get_number(const uint8_t *at, size_t count)
{
	uint64_t number = 0;

	for (size_t i = 0; i < count; i++)
		number |= (uint64_t)at[i] << 8 * i;
	return number;
}

/* Writes as much of the output as the socket accepts. */
static void flush(struct frame_conn *conn)
{
	while (!conn->is_dead && conn->out_sent < conn->out.size) {
		struct bytes out = buffer_bytes(&conn->out);
		ssize_t sent = send(conn->fd, out.data + conn->out_sent, out.size - conn->out_sent,
				    MSG_NOSIGNAL | MSG_DONTWAIT);

		if (sent >= 0)
			conn->out_sent += (size_t)sent;
		else if (errno == EAGAIN || errno == EWOULDBLOCK)
			return;
		else if (errno != EINTR)
			conn->is_dead = true;
	}
	conn->out.size = 0;
	conn->out_sent = 0;
}

/* Encrypts the next frame of the message, from the offset `sent`, and returns the new offset.  A
 * short frame becomes one TLS record. */
static size_t put_frame(struct frame_conn *conn, unsigned kind, struct bytes message, size_t sent)
{
	uint8_t frame[FRAME_CONN_HEAD_BYTES + FRAME_CONN_FRAME_BYTES];
	size_t size = message.size - sent;

	assert(sent < message.size || !message.size);
	if (size > FRAME_CONN_FRAME_BYTES)
		size = FRAME_CONN_FRAME_BYTES;
	put_number(frame, size, 4);
	put_number(frame + 4, kind, 4);
	put_number(frame + 8, message.size, 8);
	if (size)
		memcpy(frame + FRAME_CONN_HEAD_BYTES, message.data + sent, size);
	if (!tls_write(conn->tls, bytes_of(frame, FRAME_CONN_HEAD_BYTES + size), &conn->out))
		conn->is_dead = true;
	return sent + size;
}

static struct frame_queued *next_queued(struct frame_conn *conn, unsigned *ret_kind)
{
	for (unsigned kind = 0; kind < FRAME_CONN_KINDS; kind++)
		if (conn->waiting[kind].first) {
			*ret_kind = kind;
			return conn->waiting[kind].first;
		}
	return NULL;
}

static void drop_queued(struct frame_conn *conn, unsigned kind)
{
	struct frame_queued *queued = conn->waiting[kind].first;

	assert(conn->waiting_bytes >= queued->size);
	conn->waiting[kind].first = queued->next;
	conn->waiting_bytes -= queued->size;
	free(queued);
}

/* Sends queued messages until the socket is full. */
static void pump(struct frame_conn *conn)
{
	struct frame_queued *queued;
	unsigned kind;

	flush(conn);
	while (!conn->is_dead && !conn->out.size && (queued = next_queued(conn, &kind))) {
		queued->sent =
			put_frame(conn, kind, bytes_of(queued->data, queued->size), queued->sent);
		if (queued->sent == queued->size)
			drop_queued(conn, kind);
		flush(conn);
	}
}

/* Queues a message, of which `sent` bytes have already been sent. */
static enum err enqueue(struct frame_conn *conn, unsigned kind, struct bytes message, size_t sent)
{
	struct frame_queued *queued = malloc(sizeof(*queued) + message.size);

	if (!queued)
		return fault(ERR_NOMEM, "a message of %zu bytes for the other member",
			     message.size);
	*queued = (struct frame_queued){.size = message.size, .sent = sent};
	if (message.size)
		memcpy(queued->data, message.data, message.size);
	if (conn->waiting[kind].first)
		conn->waiting[kind].last->next = queued;
	else
		conn->waiting[kind].first = queued;
	conn->waiting[kind].last = queued;
	conn->waiting_bytes += message.size;
	return ERR_OK;
}

/* Sends without queuing until the socket is full.  Returns the number of bytes sent. */
static size_t send_at_once(struct frame_conn *conn, unsigned kind, struct bytes message)
{
	size_t sent = 0;

	do {
		sent = put_frame(conn, kind, message, sent);
		while (!conn->is_dead && sent < message.size && conn->out.size < SEND_BYTES)
			sent = put_frame(conn, kind, message, sent);
		flush(conn);
	} while (!conn->is_dead && !conn->out.size && sent < message.size);
	return sent;
}

enum err frame_conn_send(struct frame_conn *conn, unsigned kind, struct bytes message,
			 size_t waiting_max)
{
	enum err e = ERR_OK;
	size_t sent = 0;
	unsigned first;
	bool is_idle;

	assert(kind < FRAME_CONN_KINDS);
	if (conn->is_dead)
		return ERR_STOPPED;
	if (message.size > waiting_max || conn->waiting_bytes > waiting_max - message.size)
		return ERR_BUSY;
	is_idle = !conn->out.size && !next_queued(conn, &first);
	if (is_idle)
		sent = send_at_once(conn, kind, message);
	if (!is_idle || sent < message.size) {
		e = enqueue(conn, kind, message, sent);
		conn->is_dead |= e && sent; /* the peer has an incomplete message */
		pump(conn);
	}
	if ((conn->out.size || conn->is_dead) && !conn->is_posted) {
		conn->is_posted = true;
		loop_post(conn->loop, &conn->pump);
	}
	return e;
}

/* --- the loop --------------------------------------------------------------------------------- */

static void on_event(uv_poll_t *poll, int status, int events);
static void free_conn(uv_handle_t *handle);

/* Polls for writability only while output is pending. */
static void watch(struct frame_conn *conn)
{
	int events = UV_READABLE;

	if (conn->is_closed)
		return;
	pthread_mutex_lock(conn->lock);
	if (conn->out.size || conn->is_connecting)
		events |= UV_WRITABLE;
	pthread_mutex_unlock(conn->lock);
	if (events != conn->watched) /* saves a system call */
		uv_poll_start(&conn->poll, events, on_event);
	conn->watched = events;
}

static void broken(struct frame_conn *conn, const char *why)
{
	if (conn->is_closed)
		return;
	uv_poll_stop(&conn->poll);
	conn->events->on_broken(conn, why);
}

static void on_pump(struct loop_task *task)
{
	struct frame_conn *conn = container_of(task, struct frame_conn, pump);
	bool is_dead;

	pthread_mutex_lock(conn->lock);
	conn->is_posted = false;
	is_dead = conn->is_dead;
	if (!conn->is_closed)
		pump(conn);
	pthread_mutex_unlock(conn->lock);
	if (conn->is_closed)
		uv_close((uv_handle_t *)&conn->poll, free_conn);
	else if (is_dead)
		broken(conn, "the connection was lost");
	else
		watch(conn);
}

/* --- receiving -------------------------------------------------------------------------------- */

/* Delivers the message if this frame has completed it. */
static void end_frame(struct frame_conn *conn)
{
	unsigned kind = conn->head[4];
	struct buffer message = conn->message[kind].bytes;

	conn->head_bytes = 0;
	if (message.size < conn->message[kind].wanted)
		return;
	conn->message[kind].bytes = BUFFER_INIT(0);
	conn->message[kind].has_begun = false;
	conn->events->on_message(conn, kind, &message);
	buffer_fini(&message);
}

/* False: the header is invalid. */
static bool begin_frame(struct frame_conn *conn)
{
	size_t size = get_number(conn->head, 4), whole = get_number(conn->head + 8, 8);
	uint64_t kind = get_number(conn->head + 4, 4);
	struct buffer *bytes;

	if (size > FRAME_CONN_FRAME_BYTES || kind >= FRAME_CONN_KINDS ||
	    whole > conn->message_bytes_max)
		return false;
	bytes = &conn->message[kind].bytes;
	if (!conn->message[kind].has_begun) {
		*bytes = BUFFER_INIT(whole);
		conn->message[kind].wanted = whole;
		conn->message[kind].has_begun = true;
		if (whole && !buffer_reserve(bytes, whole))
			return false;
	}
	conn->frame_bytes = size;
	if (whole != conn->message[kind].wanted || size > whole - bytes->size || (whole && !size))
		return false;
	if (!size)
		end_frame(conn);
	return true;
}

/* Reads the next bytes of a header or of a frame's data. */
static enum tls_state read_step(struct frame_conn *conn, bool *ret_sound)
{
	bool is_head = conn->head_bytes < FRAME_CONN_HEAD_BYTES;
	struct buffer *message = is_head ? NULL : &conn->message[conn->head[4]].bytes;
	uint8_t *room = is_head ? conn->head + conn->head_bytes : buffer_end(message);
	size_t wanted = is_head ? FRAME_CONN_HEAD_BYTES - conn->head_bytes : conn->frame_bytes;
	enum tls_state state;
	size_t size = 0;

	pthread_mutex_lock(conn->lock);
	state = tls_read(conn->tls, room, wanted, &size, &conn->out);
	pthread_mutex_unlock(conn->lock);
	if (state != TLS_READY)
		return state;
	if (is_head) {
		conn->head_bytes += size;
		*ret_sound = conn->head_bytes < FRAME_CONN_HEAD_BYTES || begin_frame(conn);
		return state;
	}
	message->size += size;
	conn->frame_bytes -= size;
	if (!conn->frame_bytes)
		end_frame(conn);
	return state;
}

static const char *tls_error(struct frame_conn *conn)
{
	static _Thread_local struct tls_failure failure;

	tls_failure(conn->tls, &failure);
	return failure.reason[0] ? failure.reason : "the peer does not use TLS";
}

static void take(struct frame_conn *conn, struct bytes input)
{
	enum tls_state state = TLS_READY;
	bool is_sound = true;

	tls_feed(conn->tls, input);
	if (!conn->is_secure) {
		pthread_mutex_lock(conn->lock);
		state = tls_handshake(conn->tls, &conn->out);
		flush(conn);
		pthread_mutex_unlock(conn->lock);
		if (state == TLS_READY) {
			conn->is_secure = true;
			conn->events->on_secure(conn);
		}
	}
	while (state == TLS_READY && is_sound && !conn->is_closed)
		state = read_step(conn, &is_sound);
	if (state == TLS_FAILED)
		broken(conn, tls_error(conn));
	else if (state == TLS_CLOSED)
		broken(conn, "");
	else if (!is_sound)
		broken(conn, "the peer does not use the pair protocol");
}

static void on_readable(struct frame_conn *conn)
{
	uint8_t input[INPUT_BYTES]; /* not thread-local, which would cost memory in every thread */

	for (int i = 0; i < READS_MAX && !conn->is_closed; i++) {
		ssize_t size = recv(conn->fd, input, sizeof(input), MSG_DONTWAIT);

		if (size > 0)
			take(conn, bytes_of(input, (size_t)size));
		else if (size < 0 && errno == EINTR)
			continue;
		else if (size < 0 && (errno == EAGAIN || errno == EWOULDBLOCK))
			return;
		else
			broken(conn,
			       size ? strerror(errno)
			       : conn->is_secure
				       ? ""
				       : "the peer closed the connection during the handshake");
		if (size <= 0 || (size_t)size < sizeof(input))
			return;
	}
}

static void on_connected(struct frame_conn *conn)
{
	int error = 0;
	socklen_t size = sizeof(error);

	if (getsockopt(conn->fd, SOL_SOCKET, SO_ERROR, &error, &size))
		error = errno;
	if (error) {
		broken(conn, strerror(error));
		return;
	}
	conn->is_connecting = false;
	take(conn, bytes_of(NULL, 0)); /* starts the TLS handshake */
}

static void on_event(uv_poll_t *poll, int status, int events)
{
	struct frame_conn *conn = container_of(poll, struct frame_conn, poll);

	if (conn->is_connecting) {
		on_connected(conn);
	} else if (status < 0) {
		on_readable(conn); /* the remaining input may contain the reason */
		broken(conn, "the connection was lost");
	} else {
		if (events & UV_READABLE)
			on_readable(conn);
		if ((events & UV_WRITABLE) && !conn->is_closed) {
			pthread_mutex_lock(conn->lock);
			pump(conn);
			pthread_mutex_unlock(conn->lock);
		}
	}
	watch(conn);
}

/* --- lifecycle -------------------------------------------------------------------------------- */

static void free_conn(uv_handle_t *handle)
{
	struct frame_conn *conn = container_of((uv_poll_t *)handle, struct frame_conn, poll);

	for (unsigned kind = 0; kind < FRAME_CONN_KINDS; kind++) {
		while (conn->waiting[kind].first)
			drop_queued(conn, kind);
		buffer_fini(&conn->message[kind].bytes);
	}
	assert(conn->is_closed && !conn->waiting_bytes);
	tls_session_free(conn->tls);
	buffer_fini(&conn->out);
	close(conn->fd);
	conn->events->on_freed(conn);
	free(conn);
}

enum err frame_conn_new(const struct frame_conn_config *config, int fd, bool dials,
			struct frame_conn **ret_conn)
{
	struct frame_conn *conn = calloc(1, sizeof(*conn));
	enum err e =
		conn ? tls_session_new(config->tls, &conn->tls) : fault(ERR_NOMEM, "a connection");

	if (!e && uv_poll_init(loop_uv(config->loop), &conn->poll, fd))
		e = fault(ERR_NOMEM, "polling a connection to the other member");
	if (e) {
		if (conn)
			tls_session_free(conn->tls);
		free(conn);
		close(fd);
		return e;
	}
	conn->loop = config->loop;
	conn->fd = fd;
	conn->lock = config->lock;
	conn->events = config->events;
	conn->owner = config->owner;
	conn->message_bytes_max = config->message_bytes_max;
	conn->pump.fn = on_pump;
	conn->out = BUFFER_INIT(OUT_BYTES_MAX);
	conn->is_connecting = dials;
	if (dials)
		tls_session_dial(conn->tls);
	watch(conn);
	*ret_conn = conn;
	return ERR_OK;
}

void frame_conn_close(struct frame_conn *conn)
{
	bool is_posted;

	if (conn->is_closed)
		return;
	pthread_mutex_lock(conn->lock);
	if (conn->is_secure && !conn->is_dead) {
		tls_close(conn->tls, &conn->out);
		flush(conn);
	}
	conn->is_closed = true;
	conn->is_dead = true;
	is_posted = conn->is_posted; /* if so, the posted task frees the connection */
	pthread_mutex_unlock(conn->lock);
	shutdown(conn->fd, SHUT_RDWR);
	uv_poll_stop(&conn->poll);
	if (!is_posted)
		uv_close((uv_handle_t *)&conn->poll, free_conn);
}
