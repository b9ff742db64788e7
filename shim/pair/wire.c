/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/wire.h"

#include "shim/base/limits.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define READS_MAX 16 /* of the socket, before others get their turn */
#define INPUT_BYTES (64 * KIB)
#define OUT_BYTES_MAX MIB
#define SEND_BYTES (96 * KIB) /* go together, if they are there: each send wakes the other box */

struct wire_parcel {
	struct wire_parcel *next;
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

/* To the socket, as far as it takes it. */
static void flush(struct wire *wire)
{
	while (!wire->is_dead && wire->out_sent < wire->out.size) {
		struct bytes out = buffer_bytes(&wire->out);
		ssize_t sent = send(wire->fd, out.data + wire->out_sent, out.size - wire->out_sent,
				    MSG_NOSIGNAL | MSG_DONTWAIT);

		if (sent >= 0)
			wire->out_sent += (size_t)sent;
		else if (errno == EAGAIN || errno == EWOULDBLOCK)
			return;
		else if (errno != EINTR)
			wire->is_dead = true;
	}
	wire->out.size = 0;
	wire->out_sent = 0;
}

/* What is behind `sent`, as far as it goes into one frame: one record of TLS for a short one.  How
 * much is sent then. */
static size_t put_frame(struct wire *wire, unsigned kind, struct bytes message, size_t sent)
{
	uint8_t frame[WIRE_HEAD_BYTES + WIRE_FRAME_BYTES];
	size_t size = message.size - sent;

	if (size > WIRE_FRAME_BYTES)
		size = WIRE_FRAME_BYTES;
	put_number(frame, size, 4);
	put_number(frame + 4, kind, 4);
	put_number(frame + 8, message.size, 8);
	if (size)
		memcpy(frame + WIRE_HEAD_BYTES, message.data + sent, size);
	if (!tls_write(wire->tls, bytes_of(frame, WIRE_HEAD_BYTES + size), &wire->out))
		wire->is_dead = true;
	return sent + size;
}

static struct wire_parcel *next_parcel(struct wire *wire, unsigned *ret_kind)
{
	for (unsigned kind = 0; kind < WIRE_KINDS; kind++)
		if (wire->waiting[kind].first) {
			*ret_kind = kind;
			return wire->waiting[kind].first;
		}
	return NULL;
}

static void drop_parcel(struct wire *wire, unsigned kind)
{
	struct wire_parcel *parcel = wire->waiting[kind].first;

	wire->waiting[kind].first = parcel->next;
	wire->waiting_bytes -= parcel->size;
	free(parcel);
}

/* What waits, until the socket takes no more. */
static void pump(struct wire *wire)
{
	struct wire_parcel *parcel;
	unsigned kind;

	flush(wire);
	while (!wire->is_dead && !wire->out.size && (parcel = next_parcel(wire, &kind))) {
		parcel->sent =
			put_frame(wire, kind, bytes_of(parcel->data, parcel->size), parcel->sent);
		if (parcel->sent == parcel->size)
			drop_parcel(wire, kind);
		flush(wire);
	}
}

/* What is behind `sent` waits. */
static enum err enqueue(struct wire *wire, unsigned kind, struct bytes message, size_t sent)
{
	struct wire_parcel *parcel = malloc(sizeof(*parcel) + message.size);

	if (!parcel)
		return fault(ERR_NOMEM, "a message of %zu bytes for the other member",
			     message.size);
	*parcel = (struct wire_parcel){.size = message.size, .sent = sent};
	if (message.size)
		memcpy(parcel->data, message.data, message.size);
	if (wire->waiting[kind].first)
		wire->waiting[kind].last->next = parcel;
	else
		wire->waiting[kind].first = parcel;
	wire->waiting[kind].last = parcel;
	wire->waiting_bytes += message.size;
	return ERR_OK;
}

/* From where it lies, until the socket takes no more; how much went. */
static size_t send_at_once(struct wire *wire, unsigned kind, struct bytes message)
{
	size_t sent = 0;

	do {
		sent = put_frame(wire, kind, message, sent);
		while (!wire->is_dead && sent < message.size && wire->out.size < SEND_BYTES)
			sent = put_frame(wire, kind, message, sent);
		flush(wire);
	} while (!wire->is_dead && !wire->out.size && sent < message.size);
	return sent;
}

enum err wire_send(struct wire *wire, unsigned kind, struct bytes message, size_t waiting_max)
{
	enum err e = ERR_OK;
	size_t sent = 0;
	unsigned first;
	bool is_idle;

	assert(kind < WIRE_KINDS);
	if (wire->is_dead)
		return ERR_STOPPED;
	if (message.size > waiting_max || wire->waiting_bytes > waiting_max - message.size)
		return ERR_BUSY;
	is_idle = !wire->out.size && !next_parcel(wire, &first);
	if (is_idle)
		sent = send_at_once(wire, kind, message);
	if (!is_idle || sent < message.size) {
		e = enqueue(wire, kind, message, sent);
		wire->is_dead |= e && sent; /* the other end has half a message */
		pump(wire);
	}
	if ((wire->out.size || wire->is_dead) && !wire->is_posted) {
		wire->is_posted = true;
		loop_post(wire->loop, &wire->pump);
	}
	return e;
}

/* --- the loop --------------------------------------------------------------------------------- */

static void on_event(uv_poll_t *poll, int status, int events);
static void free_wire(uv_handle_t *handle);

/* Looks for room in the socket only while something waits. */
static void watch(struct wire *wire)
{
	int events = UV_READABLE;

	if (wire->is_closed)
		return;
	pthread_mutex_lock(wire->lock);
	if (wire->out.size || wire->is_connecting)
		events |= UV_WRITABLE;
	pthread_mutex_unlock(wire->lock);
	if (events != wire->watched) /* a call of the kernel each time */
		uv_poll_start(&wire->poll, events, on_event);
	wire->watched = events;
}

static void broken(struct wire *wire, const char *why)
{
	if (wire->is_closed)
		return;
	uv_poll_stop(&wire->poll);
	wire->events->on_broken(wire, why);
}

static void on_pump(struct loop_task *task)
{
	struct wire *wire = container_of(task, struct wire, pump);
	bool is_dead;

	pthread_mutex_lock(wire->lock);
	wire->is_posted = false;
	is_dead = wire->is_dead;
	if (!wire->is_closed)
		pump(wire);
	pthread_mutex_unlock(wire->lock);
	if (wire->is_closed)
		uv_close((uv_handle_t *)&wire->poll, free_wire);
	else if (is_dead)
		broken(wire, "the connection was lost");
	else
		watch(wire);
}

/* --- receiving -------------------------------------------------------------------------------- */

/* Gives the message away when it is whole. */
static void end_frame(struct wire *wire)
{
	unsigned kind = wire->head[4];
	struct buffer message = wire->message[kind].bytes;

	wire->head_bytes = 0;
	if (message.size < wire->message[kind].wanted)
		return;
	wire->message[kind].bytes = BUFFER_INIT(0);
	wire->message[kind].has_begun = false;
	wire->events->on_message(wire, kind, &message);
	buffer_fini(&message);
}

/* False: no box of ours says that. */
static bool begin_frame(struct wire *wire)
{
	size_t size = get_number(wire->head, 4), whole = get_number(wire->head + 8, 8);
	uint64_t kind = get_number(wire->head + 4, 4);
	struct buffer *bytes;

	if (size > WIRE_FRAME_BYTES || kind >= WIRE_KINDS || whole > wire->message_bytes_max)
		return false;
	bytes = &wire->message[kind].bytes;
	if (!wire->message[kind].has_begun) {
		*bytes = BUFFER_INIT(whole);
		wire->message[kind].wanted = whole;
		wire->message[kind].has_begun = true;
		if (whole && !buffer_reserve(bytes, whole))
			return false;
	}
	wire->frame_bytes = size;
	if (whole != wire->message[kind].wanted || size > whole - bytes->size || (whole && !size))
		return false;
	if (!size)
		end_frame(wire);
	return true;
}

/* Some bytes of a head, or of a message. */
static enum tls_state read_step(struct wire *wire, bool *ret_sound)
{
	bool is_head = wire->head_bytes < WIRE_HEAD_BYTES;
	struct buffer *message = is_head ? NULL : &wire->message[wire->head[4]].bytes;
	uint8_t *room = is_head ? wire->head + wire->head_bytes : buffer_end(message);
	size_t wanted = is_head ? WIRE_HEAD_BYTES - wire->head_bytes : wire->frame_bytes;
	enum tls_state state;
	size_t size = 0;

	pthread_mutex_lock(wire->lock);
	state = tls_read(wire->tls, room, wanted, &size, &wire->out);
	pthread_mutex_unlock(wire->lock);
	if (state != TLS_READY)
		return state;
	if (is_head) {
		wire->head_bytes += size;
		*ret_sound = wire->head_bytes < WIRE_HEAD_BYTES || begin_frame(wire);
		return state;
	}
	message->size += size;
	wire->frame_bytes -= size;
	if (!wire->frame_bytes)
		end_frame(wire);
	return state;
}

static const char *why_not(struct wire *wire)
{
	static _Thread_local struct tls_failure failure;

	tls_failure(wire->tls, &failure);
	return failure.reason[0] ? failure.reason : "the peer does not use TLS";
}

static void take(struct wire *wire, struct bytes input)
{
	enum tls_state state = TLS_READY;
	bool is_sound = true;

	tls_feed(wire->tls, input);
	if (!wire->is_secure) {
		pthread_mutex_lock(wire->lock);
		state = tls_handshake(wire->tls, &wire->out);
		flush(wire);
		pthread_mutex_unlock(wire->lock);
		if (state == TLS_READY) {
			wire->is_secure = true;
			wire->events->on_secure(wire);
		}
	}
	while (state == TLS_READY && is_sound && !wire->is_closed)
		state = read_step(wire, &is_sound);
	if (state == TLS_FAILED)
		broken(wire, why_not(wire));
	else if (state == TLS_CLOSED)
		broken(wire, "");
	else if (!is_sound)
		broken(wire, "the peer does not use the pair protocol");
}

static void on_readable(struct wire *wire)
{
	uint8_t input[INPUT_BYTES]; /* as a thread-local it would be in the memory of each thread */

	for (int i = 0; i < READS_MAX && !wire->is_closed; i++) {
		ssize_t size = recv(wire->fd, input, sizeof(input), MSG_DONTWAIT);

		if (size > 0)
			take(wire, bytes_of(input, (size_t)size));
		else if (size < 0 && errno == EINTR)
			continue;
		else if (size < 0 && (errno == EAGAIN || errno == EWOULDBLOCK))
			return;
		else
			broken(wire,
			       size ? strerror(errno)
			       : wire->is_secure
				       ? ""
				       : "the peer closed the connection during the handshake");
		if (size <= 0 || (size_t)size < sizeof(input))
			return;
	}
}

static void on_connected(struct wire *wire)
{
	int error = 0;
	socklen_t size = sizeof(error);

	if (getsockopt(wire->fd, SOL_SOCKET, SO_ERROR, &error, &size))
		error = errno;
	if (error) {
		broken(wire, strerror(error));
		return;
	}
	wire->is_connecting = false;
	take(wire, bytes_of(NULL, 0)); /* the first word of a client */
}

static void on_event(uv_poll_t *poll, int status, int events)
{
	struct wire *wire = container_of(poll, struct wire, poll);

	if (wire->is_connecting) {
		on_connected(wire);
	} else if (status < 0) {
		on_readable(wire); /* the other's last words may say why */
		broken(wire, "the connection was lost");
	} else {
		if (events & UV_READABLE)
			on_readable(wire);
		if ((events & UV_WRITABLE) && !wire->is_closed) {
			pthread_mutex_lock(wire->lock);
			pump(wire);
			pthread_mutex_unlock(wire->lock);
		}
	}
	watch(wire);
}

/* --- life ------------------------------------------------------------------------------------- */

static void free_wire(uv_handle_t *handle)
{
	struct wire *wire = container_of((uv_poll_t *)handle, struct wire, poll);

	for (unsigned kind = 0; kind < WIRE_KINDS; kind++) {
		while (wire->waiting[kind].first)
			drop_parcel(wire, kind);
		buffer_fini(&wire->message[kind].bytes);
	}
	tls_session_free(wire->tls);
	buffer_fini(&wire->out);
	close(wire->fd);
	wire->events->on_freed(wire);
	free(wire);
}

enum err wire_new(const struct wire_config *config, int fd, bool dials, struct wire **ret_wire)
{
	struct wire *wire = calloc(1, sizeof(*wire));
	enum err e =
		wire ? tls_session_new(config->tls, &wire->tls) : fault(ERR_NOMEM, "a connection");

	if (!e && uv_poll_init(loop_uv(config->loop), &wire->poll, fd))
		e = fault(ERR_NOMEM, "polling a connection to the other member");
	if (e) {
		if (wire)
			tls_session_free(wire->tls);
		free(wire);
		close(fd);
		return e;
	}
	wire->loop = config->loop;
	wire->fd = fd;
	wire->lock = config->lock;
	wire->events = config->events;
	wire->owner = config->owner;
	wire->message_bytes_max = config->message_bytes_max;
	wire->pump.fn = on_pump;
	wire->out = BUFFER_INIT(OUT_BYTES_MAX);
	wire->is_connecting = dials;
	if (dials)
		tls_session_dial(wire->tls);
	watch(wire);
	*ret_wire = wire;
	return ERR_OK;
}

void wire_close(struct wire *wire)
{
	bool is_posted;

	if (wire->is_closed)
		return;
	pthread_mutex_lock(wire->lock);
	if (wire->is_secure && !wire->is_dead) {
		tls_close(wire->tls, &wire->out);
		flush(wire);
	}
	wire->is_closed = true;
	wire->is_dead = true;
	is_posted = wire->is_posted; /* then that task is the last to touch it */
	pthread_mutex_unlock(wire->lock);
	shutdown(wire->fd, SHUT_RDWR);
	uv_poll_stop(&wire->poll);
	if (!is_posted)
		uv_close((uv_handle_t *)&wire->poll, free_wire);
}
