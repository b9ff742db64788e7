/* SPDX-License-Identifier: Apache-2.0 */
/* transport.c - chooses the connection for the session, and detects an unreachable peer. */
#include "shim/pair/transport/transport.h"

#include "shim/base/clock.h"
#include "shim/base/limits.h"
#include "shim/base/log.h"
#include "shim/net/tcp.h"
#include "shim/pair/transport/transport_internal.h"

#include <openssl/ssl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

#define KIND_TRANSPORT 0 /* of frame.h; the channels come after it */
#define GREETING_BYTES_MAX (4 * KIB)
#define GREETING_BEATS 20 /* the deadline for the TLS handshake and the hello */
#define LAGGING_BEATS 4	  /* a connection this far behind another one loses the session */

static const struct frame_conn_events events;

/* --- helpers ---------------------------------------------------------------------------------- */

static uint64_t random_number(void)
{
	uint64_t number = 0;

	while (!number)
		if (getrandom(&number, sizeof(number), 0) != (ssize_t)sizeof(number))
			number = (uint64_t)clock_now_ns(&clock_system);
	return number;
}

void transport_problem(struct transport *transport, const char *address, const char *why)
{
	char problem[TRANSPORT_PROBLEM_BYTES];

	snprintf(problem, sizeof(problem), "%s: %s", address, why);
	if (!strcmp(problem, transport->problem))
		return;
	snprintf(transport->problem, sizeof(transport->problem), "%s", problem);
	log_info("pair: a replication connection failed", LOG_STRING("address", address),
		 LOG_STRING("why", why));
}

void transport_send_control(struct transport_conn *conn, const Kedge__Pair__PairTransport *envelope)
{
	uint8_t bytes[512];
	size_t size = kedge__pair__pair_transport__get_packed_size(envelope);

	if (size <= sizeof(bytes))
		frame_conn_send(conn->framed, KIND_TRANSPORT,
				bytes_of(bytes, kedge__pair__pair_transport__pack(envelope, bytes)),
				TRANSPORT_UNSENT_BYTES_MAX);
}

void transport_send_beat(struct transport_conn *conn)
{
	struct transport *transport = conn->transport;
	Kedge__Pair__PairTransport envelope = KEDGE__PAIR__PAIR_TRANSPORT__INIT;
	Kedge__Pair__PairBeat beat = KEDGE__PAIR__PAIR_BEAT__INIT;

	beat.number = transport->number;
	beat.heard = conn->heard;
	beat.stalled_ms = transport->is_stalled ? TRANSPORT_STALLED_MS : 0;
	beat.volume_to_free = atomic_load(&transport->volume_to_free);
	envelope.beat = &beat;
	pthread_mutex_lock(&transport->lock);
	transport_send_control(conn, &envelope);
	pthread_mutex_unlock(&transport->lock);
}

/* --- sessions --------------------------------------------------------------------------------- */

void transport_drop(struct transport_conn *conn)
{
	struct transport *transport = conn->transport;

	pthread_mutex_lock(&transport->lock);
	if (transport->active == conn) {
		transport->active = NULL;
		transport->session = 0;
	}
	pthread_mutex_unlock(&transport->lock);
	if (conn->dialled >= 0)
		transport->others[conn->dialled].is_dialled = false;
	list_remove(&conn->node);
	frame_conn_close(conn->framed); /* frees `conn` later */
}

/* Begins a session on this connection, and closes the connection of the previous session. */
static void begin_session(struct transport_conn *conn, uint64_t session)
{
	struct transport *transport = conn->transport;
	Kedge__Pair__PairTransport envelope = KEDGE__PAIR__PAIR_TRANSPORT__INIT;
	struct transport_conn *former;

	envelope.session = session;
	pthread_mutex_lock(&transport->lock);
	if (transport->is_chooser)
		transport_send_control(conn, &envelope);
	former = transport->active;
	transport->active = conn;
	transport->session = session;
	pthread_mutex_unlock(&transport->lock);
	if (former && former != conn)
		transport_drop(former);
	transport->is_unreachable = false;
	transport->duplicate_since = 0;
	transport->problem[0] = 0;
	log_info("pair: connected to the other member", LOG_STRING("address", conn->address));
	transport->config.on_connected(transport->config.context, session);
}

static bool is_usable(const struct transport_conn *conn)
{
	return conn->is_greeted && conn->is_fit;
}

static bool is_better(const struct transport_conn *conn, const struct transport_conn *than,
		      unsigned by_beats)
{
	if (conn->is_virtual != than->is_virtual)
		return than->is_virtual;
	return conn->confirmed >= than->confirmed + by_beats;
}

/* Returns the usable connection with the most recently confirmed heartbeat.  Direct connections
 * come first. */
static struct transport_conn *best(struct transport *transport)
{
	struct transport_conn *found = NULL;

	list_for_each (node, &transport->conns) {
		struct transport_conn *conn = container_of(node, struct transport_conn, node);

		if (is_usable(conn) && (!found || is_better(conn, found, 1)))
			found = conn;
	}
	return found;
}

/* Only one of the members chooses, because they might otherwise choose different connections. */
static void choose(struct transport *transport)
{
	struct transport_conn *conn = best(transport);

	if (!transport->is_chooser || !conn || transport->is_stalled || conn == transport->active)
		return;
	if (!transport->active || is_better(conn, transport->active, LAGGING_BEATS))
		begin_session(conn, random_number());
}

static void declare_unreachable(struct transport *transport, const char *why)
{
	bool was_silent = transport->is_unreachable;

	transport->is_unreachable = true;
	loop_timer_stop(&transport->broken);
	while (!list_is_empty(&transport->conns))
		transport_drop(container_of(transport->conns.next, struct transport_conn, node));
	if (was_silent)
		return;
	log_warn("pair: the other member is unreachable", LOG_STRING("why", why));
	transport->config.on_disconnected(transport->config.context);
}

static void on_broken_for_long(struct loop_timer *timer)
{
	struct transport *transport = container_of(timer, struct transport, broken);

	if (!transport->session)
		declare_unreachable(transport, "all connections to it were lost");
}

/* --- heartbeats ------------------------------------------------------------------------------- */

static bool has_no_direct_connection(const struct transport *transport)
{
	list_for_each (node, &transport->conns) {
		const struct transport_conn *conn = container_of(node, struct transport_conn, node);

		if (conn->is_greeted && !conn->is_virtual)
			return false;
	}
	return true;
}

/* Any device may have the virtual IP, so a failure there says nothing about the peer. */
static void note_failure(struct transport_conn *conn, const char *why)
{
	if (!conn->is_virtual)
		transport_problem(conn->transport, conn->address, why);
}

/* Closes connections that have not completed the handshake in time, or are no longer needed. */
static void age(struct transport *transport)
{
	list_for_each_safe (node, after, &transport->conns) {
		struct transport_conn *conn = container_of(node, struct transport_conn, node);

		if (!conn->is_greeted && ++conn->age_beats > GREETING_BEATS) {
			note_failure(conn, "the handshake timed out");
			transport_drop(conn);
		} else if (conn->is_virtual && transport->is_chooser && transport->active &&
			   conn != transport->active) {
			transport_drop(conn);
		}
	}
}

static void on_beat(struct loop_timer *timer)
{
	struct transport *transport = container_of(timer, struct transport, beat);
	const struct transport_config *config = &transport->config;
	int64_t stalled_ms = config->stalled_ms ? config->stalled_ms(config->context) : 0;

	transport->number++;
	transport->is_stalled = stalled_ms >= TRANSPORT_STALLED_MS;
	transport->unconnected_beats =
		has_no_direct_connection(transport) ? transport->unconnected_beats + 1 : 0;
	transport->idle_beats = transport->session ? 0 : transport->idle_beats + 1;
	age(transport);
	list_for_each (node, &transport->conns) {
		struct transport_conn *conn = container_of(node, struct transport_conn, node);

		if (conn->is_greeted)
			transport_send_beat(conn);
	}
	if (transport->is_stalled && transport->session)
		declare_unreachable(transport, "this member's disk is not responding");
	else if (!transport->is_unreachable &&
		 (transport->number - transport->confirmed > TRANSPORT_BEATS_MAX ||
		  transport->idle_beats > TRANSPORT_BEATS_MAX))
		declare_unreachable(transport, "it does not answer heartbeats");
	choose(transport);
	dial_missing(transport);
}

static void handle_beat(struct transport_conn *conn, const Kedge__Pair__PairBeat *beat)
{
	struct transport *transport = conn->transport;

	conn->heard = beat->number;
	conn->heard_at = transport->number;
	if (beat->heard > conn->confirmed && beat->heard <= transport->number)
		conn->confirmed = beat->heard;
	if (conn->confirmed > transport->confirmed)
		transport->confirmed = conn->confirmed;
	conn->is_fit = beat->stalled_ms < TRANSPORT_STALLED_MS;
	transport->is_peer_stalled = !conn->is_fit;
	atomic_store(&transport->peer_volume_to_free, beat->volume_to_free);
	if (!conn->is_fit && transport->session)
		declare_unreachable(transport, "its disk is not responding");
	else
		choose(transport);
}

/* --- incoming messages ------------------------------------------------------------------------ */

static void handle(struct transport_conn *conn, const struct buffer *message)
{
	struct bytes bytes = buffer_bytes(message);
	Kedge__Pair__PairTransport *envelope =
		kedge__pair__pair_transport__unpack(NULL, bytes.size, bytes.data);
	struct transport *transport = conn->transport;

	if (!envelope || (!conn->is_greeted && !envelope->hello)) {
		transport_problem(transport, conn->address,
				  "the peer does not use the pair protocol");
		transport_drop(conn);
	} else if (envelope->hello) {
		handshake_handle_hello(conn, envelope->hello);
	} else if (envelope->is_duplicate) {
		handshake_handle_duplicate(conn);
	} else if (envelope->beat) {
		handle_beat(conn, envelope->beat);
	} else if (envelope->session && !transport->is_chooser) {
		begin_session(conn, envelope->session);
	}
	if (envelope)
		kedge__pair__pair_transport__free_unpacked(envelope, NULL);
}

static void on_message(struct frame_conn *framed, unsigned kind, struct buffer *message)
{
	struct transport_conn *conn = framed->owner;
	struct transport *transport = conn->transport;
	const struct transport_receiver *receiver;

	if (kind == KIND_TRANSPORT) {
		handle(conn, message);
		return;
	}
	if (conn != transport->active || kind > TRANSPORT_CHANNELS)
		return;
	receiver = &transport->config.receivers[kind - 1];
	if (receiver->on_message)
		receiver->on_message(receiver->context, transport->session, message);
}

static void on_broken(struct frame_conn *framed, const char *why)
{
	struct transport_conn *conn = framed->owner;
	struct transport *transport = conn->transport;
	bool was_active = conn == transport->active;

	if (conn->dialled >= 0 && !conn->is_greeted)
		transport->others[conn->dialled].failures++;
	if (why[0])
		note_failure(conn, handshake_explain(conn, why));
	if (handshake_is_unknown(conn, why) && transport->config.on_unknown)
		transport->config.on_unknown(transport->config.context);
	transport_drop(conn);
	if (!was_active)
		return;
	choose(transport);
	if (!transport->session)
		loop_timer_start(transport->config.loop, &transport->broken, TRANSPORT_BROKEN_MS,
				 0);
	dial_missing(transport);
}

/* --- lifecycle -------------------------------------------------------------------------------- */

static void end(struct transport *transport)
{
	if (!transport->is_closed || transport->handles)
		return;
	tls_context_free(transport->tls);
	SSL_CTX_free(transport->ssl);
	pthread_mutex_destroy(&transport->lock);
	free(transport);
}

static void on_freed(struct frame_conn *framed)
{
	struct transport_conn *conn = framed->owner;
	struct transport *transport = conn->transport;

	free(conn);
	transport->handles--;
	end(transport);
}

static const struct frame_conn_events events = {handshake_send_hello, on_message, on_broken,
						on_freed};

static void make_room(struct transport *transport)
{
	struct transport_conn *oldest = NULL;
	size_t strangers = 0;

	list_for_each (node, &transport->conns) {
		struct transport_conn *conn = container_of(node, struct transport_conn, node);

		if (conn->is_greeted || conn->dialled >= 0)
			continue;
		strangers++;
		oldest = oldest ? oldest : conn;
	}
	if (strangers >= TRANSPORT_STRANGERS_MAX)
		transport_drop(oldest);
}

struct transport_conn *transport_add(struct transport *transport, int fd, int dialled,
				     const char *address)
{
	struct transport_conn *conn = calloc(1, sizeof(*conn));
	const struct frame_conn_config config = {
		transport->config.loop, transport->tls, &transport->lock, &events, conn,
		GREETING_BYTES_MAX};

	make_room(transport);
	if (!conn || frame_conn_new(&config, fd, dialled >= 0, &conn->framed)) {
		free(conn);
		return NULL;
	}
	conn->transport = transport;
	conn->dialled = dialled;
	conn->is_virtual = dialled == VIRTUAL_INDEX;
	conn->is_fit = false;
	snprintf(conn->address, sizeof(conn->address), "%s", address);
	list_append(&transport->conns, &conn->node);
	transport->handles++;
	if (dialled >= 0)
		transport->others[dialled].is_dialled = true;
	return conn;
}

enum err transport_new(const struct transport_config *config, struct transport **ret_transport,
		       char problem[TRANSPORT_PROBLEM_BYTES])
{
	struct transport *transport = calloc(1, sizeof(*transport));
	enum err e;

	if (!transport)
		return fault(ERR_NOMEM, "the replication link");
	transport->config = *config;
	transport->config.key = bytes_of(NULL, 0);
	transport->config.listen = transport->config.others = NULL;
	transport->config.virtual_ip = NULL;
	transport->process_id = random_number();
	transport->beat.fn = on_beat;
	transport->broken.fn = on_broken_for_long;
	list_init(&transport->conns);
	pthread_mutex_init(&transport->lock, NULL);
	e = dial_keys(transport, config, problem);
	if (!e)
		e = dial_open(transport, config, problem);
	if (e) {
		transport_free(transport);
		return e;
	}
	loop_timer_start(config->loop, &transport->beat, 1,
			 config->beat_ms ? config->beat_ms : TRANSPORT_BEAT_MS);
	*ret_transport = transport;
	return ERR_OK;
}

void transport_free(struct transport *transport)
{
	if (!transport)
		return;
	loop_timer_stop(&transport->beat);
	loop_timer_stop(&transport->broken);
	dial_close(transport);
	while (!list_is_empty(&transport->conns))
		transport_drop(container_of(transport->conns.next, struct transport_conn, node));
	transport->is_closed = true;
	end(transport);
}

/* --- messages --------------------------------------------------------------------------------- */

uint64_t transport_session(struct transport *transport)
{
	uint64_t session;

	pthread_mutex_lock(&transport->lock);
	session = transport->session;
	pthread_mutex_unlock(&transport->lock);
	return session;
}

uint64_t transport_exchange_volume(struct transport *transport, uint64_t own)
{
	atomic_store(&transport->volume_to_free, own);
	return transport_session(transport) ? atomic_load(&transport->peer_volume_to_free) : 0;
}

enum err transport_send(struct transport *transport, uint64_t session,
			enum transport_channel channel, struct bytes message)
{
	enum err e = ERR_STOPPED;

	if (message.size > TRANSPORT_MESSAGE_BYTES_MAX)
		return ERR_REQUEST_TOO_LARGE;
	pthread_mutex_lock(&transport->lock);
	if (transport->active && (!session || session == transport->session))
		e = frame_conn_send(transport->active->framed, channel + 1, message,
				    TRANSPORT_UNSENT_BYTES_MAX);
	pthread_mutex_unlock(&transport->lock);
	return e;
}

size_t transport_unsent_bytes(struct transport *transport)
{
	size_t bytes = 0;

	pthread_mutex_lock(&transport->lock);
	if (transport->active)
		bytes = transport->active->framed->waiting_bytes;
	pthread_mutex_unlock(&transport->lock);
	return bytes;
}

void transport_state(const struct transport *transport, struct transport_state *ret_state)
{
	struct transport_state state = {.session = transport->session};

	list_for_each (node, &transport->conns)
		state.connections += container_of(node, struct transport_conn, node)->is_greeted;
	if (transport->active) {
		snprintf(state.address, sizeof(state.address), "%s", transport->active->address);
		state.round_trip_us = tcp_round_trip_us(transport->active->framed->fd);
	}
	snprintf(state.problem, sizeof(state.problem), "%s", transport->problem);
	state.is_unrecognized = strstr(transport->problem, UNRECOGNIZED_CAUSE);
	state.is_peer_stalled = transport->is_peer_stalled && !state.is_unrecognized;
	*ret_state = state;
}
