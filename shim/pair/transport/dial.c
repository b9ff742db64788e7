/* SPDX-License-Identifier: Apache-2.0 */
/* dial.c - the keys, listening sockets and outgoing connections of the transport. */
#include "shim/pair/transport/dial.h"

#include "shim/base/log.h"
#include "shim/net/host_port.h"
#include "shim/pair/transport/addresses.h"
#include "shim/pair/transport/transport_internal.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define EAGER_FAILURES 20 /* this many failures are retried at the next heartbeat */
#define CALM_BEATS 8	  /* heartbeats between later retries */
#define CALL_BACK_BEATS 4	  /* without a connection; then the non-choosing member dials too */
#define VIRTUAL_BEATS 12 /* without a session; then the virtual IP is dialed too */
#define BACKLOG 16

/* --- keys ------------------------------------------------------------------------------------- */

static SSL_CTX *next_ssl(void *context)
{
	struct transport *transport = context;

	SSL_CTX_up_ref(transport->ssl);
	return transport->ssl;
}

enum err dial_keys(struct transport *transport, const struct transport_config *config,
		   char *problem)
{
	const struct tls_config tls = {.next_ssl = next_ssl, .next_ssl_context = transport};
	uint8_t own[KEY_FINGERPRINT_BYTES];
	int order;

	snprintf(problem, TRANSPORT_PROBLEM_BYTES,
		 "cannot use the key of this member. See the log");
	if (!member_key_fingerprint(config->key, own))
		return ERR_STORAGE;
	order = memcmp(own, config->other, sizeof(own));
	if (!order) {
		snprintf(problem, TRANSPORT_PROBLEM_BYTES,
			 "cannot start the pair: both members have the same key. A member cannot "
			 "pair"
			 " with itself or with a copy of its data directory");
		return ERR_BAD_MEMBER_URLS;
	}
	transport->is_chooser = order < 0;
	transport->ssl = member_key_context(config->key, transport->config.other);
	return transport->ssl ? tls_context_new(&tls, NULL, &transport->tls, problem) : ERR_STORAGE;
}

/* --- addresses -------------------------------------------------------------------------------- */

static enum err parse(const char *text, struct dial_address *ret_address, char *problem)
{
	ret_address->place_bytes = addresses_to_socket(text, &ret_address->place);
	if (ret_address->place_bytes)
		return ERR_OK;
	snprintf(problem, TRANSPORT_PROBLEM_BYTES,
		 "cannot use %.80s as a member address: write IP:PORT, such as 10.0.0.1:2392 or"
		 " [fd00::1]:2392",
		 text);
	return ERR_BAD_MEMBER_URLS;
}

static bool is_same(const struct dial_address *a, const struct dial_address *b)
{
	return a->place_bytes == b->place_bytes && !memcmp(&a->place, &b->place, a->place_bytes);
}

static bool is_bound_to(const struct transport_listener *listener, const char *text)
{
	struct dial_address wanted = {0};
	char problem[TRANSPORT_PROBLEM_BYTES];

	return !parse(text, &wanted, problem) && is_same(&listener->address, &wanted);
}

/* Combines the virtual IP with the port of another address. */
static const char *virtual_address(const struct transport *transport,
				   const struct dial_address *like, char text[HOST_PORT_BYTES])
{
	char host[INET6_ADDRSTRLEN];

	return host_port_join(transport->virtual_ip, host_port_of_socket(&like->place, host), text,
			      HOST_PORT_BYTES);
}

/* --- incoming connections --------------------------------------------------------------------- */

static void set_prompt(int fd)
{
	const int yes = 1;

	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof(yes));
}

static void on_caller(uv_poll_t *poll, int status, int events)
{
	struct transport_listener *listener = container_of(poll, struct transport_listener, poll);
	struct sockaddr_storage place = {0};
	socklen_t place_bytes = sizeof(place);
	struct transport_conn *conn;
	char address[64];
	int fd = accept4(listener->fd, (struct sockaddr *)&place, &place_bytes,
			 SOCK_NONBLOCK | SOCK_CLOEXEC);

	(void)status;
	(void)events;
	if (fd < 0)
		return;
	set_prompt(fd);
	host_port_of_socket(&place, address); /* The port is random, so it is left out. */
	conn = transport_add(listener->transport, fd, -1, address);
	if (conn)
		conn->is_virtual = listener == listener->transport->virtual_listener;
}

/* Only LISTEN_NEW requires that the machine has the address. */
enum listen_kind { LISTEN_STORED, LISTEN_NEW, LISTEN_VIRTUAL };

/* An address that this machine does not have must not prevent the start.  The socket is bound
 * anyway, and accepts connections as soon as the address is assigned. */
static int bind_to(struct transport *transport, int fd, const struct dial_address *address,
		   const char *text, enum listen_kind kind)
{
	const struct sockaddr *place = (const struct sockaddr *)&address->place;
	bool is_six = address->place.ss_family == AF_INET6;
	const int yes = 1;

	if (!bind(fd, place, address->place_bytes))
		return 0;
	if (errno != EADDRNOTAVAIL || kind == LISTEN_NEW ||
	    setsockopt(fd, is_six ? IPPROTO_IPV6 : IPPROTO_IP, is_six ? IPV6_FREEBIND : IP_FREEBIND,
		       &yes, sizeof(yes)) ||
	    bind(fd, place, address->place_bytes))
		return -1;
	if (kind == LISTEN_STORED)
		transport_problem(transport, text, "this machine does not have the address");
	return 0;
}

static const char *remedy_for(int error)
{
	if (error == EADDRINUSE)
		return ". Choose another port, or end the other program that listens there";
	if (error == EADDRNOTAVAIL)
		return ". Assign the address to this machine first";
	return "";
}

static enum err listen_at(struct transport *transport, const char *text, enum listen_kind kind,
			  char *problem)
{
	struct dial_address address = {0};
	struct transport_listener *listener;
	const int yes = 1;
	int fd;
	enum err e = parse(text, &address, problem);

	if (e)
		return e;
	fd = socket(address.place.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes)) ||
	    bind_to(transport, fd, &address, text, kind) || listen(fd, BACKLOG)) {
		snprintf(problem, TRANSPORT_PROBLEM_BYTES,
			 "cannot listen on %.80s for the other member: %s%s", text, strerror(errno),
			 remedy_for(errno));
		if (fd >= 0)
			close(fd);
		return ERR_BAD_MEMBER_URLS;
	}
	listener = calloc(1, sizeof(*listener));
	if (!listener || uv_poll_init(loop_uv(transport->config.loop), &listener->poll, fd)) {
		free(listener);
		close(fd);
		return fault(ERR_NOMEM, "a port for the other member");
	}
	listener->transport = transport;
	listener->fd = fd;
	listener->address = address;
	if (kind == LISTEN_VIRTUAL)
		transport->virtual_listener = listener;
	else
		transport->listeners[transport->listener_count++] = listener;
	uv_poll_start(&listener->poll, UV_READABLE, on_caller);
	return ERR_OK;
}

static void free_listener(uv_handle_t *handle)
{
	struct transport_listener *listener =
		container_of((uv_poll_t *)handle, struct transport_listener, poll);

	close(listener->fd);
	free(listener);
}

static void stop_listener(struct transport_listener *listener)
{
	if (!listener)
		return;
	uv_poll_stop(&listener->poll);
	uv_close((uv_handle_t *)&listener->poll, free_listener);
}

static void close_listener(struct transport *transport, size_t index)
{
	stop_listener(transport->listeners[index]);
	transport->listeners[index] = transport->listeners[--transport->listener_count];
}

/* The pair works without this listener, so a failure is only logged. */
static void listen_at_virtual_ip(struct transport *transport)
{
	char text[HOST_PORT_BYTES] = "", problem[TRANSPORT_PROBLEM_BYTES];

	if (transport->virtual_ip[0] && transport->listener_count)
		virtual_address(transport, &transport->listeners[0]->address, text);
	if (text[0] && transport->virtual_listener &&
	    is_bound_to(transport->virtual_listener, text))
		return;
	stop_listener(transport->virtual_listener);
	transport->virtual_listener = NULL;
	if (text[0] && listen_at(transport, text, LISTEN_VIRTUAL, problem))
		log_info("pair: not listening at the virtual IP", LOG_STRING("why", problem));
}

void dial_close(struct transport *transport)
{
	while (transport->listener_count)
		close_listener(transport, 0);
	stop_listener(transport->virtual_listener);
	transport->virtual_listener = NULL;
}

enum err dial_open(struct transport *transport, const struct transport_config *config,
		   char *problem)
{
	enum err e = ERR_OK;

	for (const char *const *other = config->others; *other && !e; other++) {
		if (transport->other_count == TRANSPORT_ADDRESSES_MAX) {
			snprintf(problem, TRANSPORT_PROBLEM_BYTES,
				 "a member has at most %d addresses", TRANSPORT_ADDRESSES_MAX);
			return ERR_BAD_MEMBER_URLS;
		}
		e = parse(*other, &transport->others[transport->other_count], problem);
		transport->other_count += !e;
	}
	for (const char *const *listen = config->listen; *listen && !e; listen++) {
		if (transport->listener_count == TRANSPORT_ADDRESSES_MAX) {
			snprintf(problem, TRANSPORT_PROBLEM_BYTES,
				 "a member has at most %d addresses", TRANSPORT_ADDRESSES_MAX);
			return ERR_BAD_MEMBER_URLS;
		}
		e = listen_at(transport, *listen, LISTEN_STORED, problem);
	}
	if (!e && config->virtual_ip) {
		snprintf(transport->virtual_ip, sizeof(transport->virtual_ip), "%s",
			 config->virtual_ip);
		listen_at_virtual_ip(transport);
	}
	return e;
}

/* --- outgoing connections --------------------------------------------------------------------- */

/* This machine may have received the peer's former address.  It would then reject its own key, and
 * conclude that one of the members was replaced. */
static bool is_own(const struct transport *transport, size_t index)
{
	const struct dial_address *address = &transport->others[index];
	bool listens = index == VIRTUAL_INDEX;

	for (size_t i = 0; i < transport->listener_count; i++)
		listens |= is_same(&transport->listeners[i]->address, address);
	return listens && addresses_is_local(&address->place, address->place_bytes);
}

static void dial(struct transport *transport, size_t index)
{
	struct dial_address *address = &transport->others[index];
	char host[INET6_ADDRSTRLEN], text[64];
	int fd;

	if (is_own(transport, index))
		return;
	host_port_join(host, host_port_of_socket(&address->place, host), text, sizeof(text));
	fd = socket(address->place.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd < 0) {
		transport_problem(transport, text, strerror(errno));
		return;
	}
	set_prompt(fd);
	if (connect(fd, (const struct sockaddr *)&address->place, address->place_bytes) &&
	    errno != EINPROGRESS) {
		if (index != VIRTUAL_INDEX)
			transport_problem(transport, text, strerror(errno));
		close(fd);
		address->failures++;
		return;
	}
	transport_add(transport, fd, (int)index, text);
}

static void dial_if_due(struct transport *transport, size_t index)
{
	struct dial_address *address = &transport->others[index];

	if (address->is_dialled)
		return;
	if (address->rest_beats) {
		address->rest_beats--;
		return;
	}
	address->rest_beats = address->failures < EAGER_FAILURES ? 0 : CALM_BEATS;
	dial(transport, index);
}

/* A peer whose port is unknown probably uses the same one as this member. */
static void dial_virtual_ip(struct transport *transport)
{
	char text[HOST_PORT_BYTES], problem[TRANSPORT_PROBLEM_BYTES];

	if (!transport->other_count && !transport->listener_count)
		return;
	virtual_address(transport,
			transport->other_count ? transport->others
					       : &transport->listeners[0]->address,
			text);
	if (!parse(text, &transport->others[VIRTUAL_INDEX], problem))
		dial_if_due(transport, VIRTUAL_INDEX);
}

void dial_missing(struct transport *transport)
{
	if (!transport->is_chooser && transport->unconnected_beats < CALL_BACK_BEATS)
		return;
	for (size_t i = 0; i < transport->other_count; i++)
		dial_if_due(transport, i);
	if (transport->virtual_ip[0] && transport->idle_beats >= VIRTUAL_BEATS)
		dial_virtual_ip(transport);
}

/* --- changes at run time ---------------------------------------------------------------------- */

enum err dial_set_listen(struct transport *transport, const char *const *addresses,
			 char problem[TRANSPORT_PROBLEM_BYTES])
{
	bool is_open[TRANSPORT_ADDRESSES_MAX] = {false};
	enum err e = ERR_OK;

	for (size_t listener = transport->listener_count; listener-- > 0;) {
		size_t i = 0;

		while (addresses[i] && !is_bound_to(transport->listeners[listener], addresses[i]))
			i++;
		if (addresses[i])
			is_open[i] = true;
		else
			close_listener(transport, listener);
	}
	for (size_t i = 0; addresses[i] && !e; i++)
		if (!is_open[i])
			e = listen_at(transport, addresses[i], LISTEN_NEW, problem);
	listen_at_virtual_ip(transport);
	return e;
}

/* Returns -1 if the address is not in the list. */
static int index_of(const struct dial_address *list, size_t count,
		    const struct dial_address *address)
{
	for (size_t i = 0; i < count; i++)
		if (is_same(&list[i], address))
			return (int)i;
	return -1;
}

void dial_set_others(struct transport *transport, const char *const *addresses)
{
	struct dial_address others[TRANSPORT_ADDRESSES_MAX] = {0};
	char problem[TRANSPORT_PROBLEM_BYTES];
	size_t count = 0;

	for (; *addresses; addresses++)
		count += !parse(*addresses, &others[count], problem);
	list_for_each (node, &transport->conns) {
		struct transport_conn *conn = container_of(node, struct transport_conn, node);

		if (conn->dialled == VIRTUAL_INDEX)
			continue;
		if (conn->dialled >= 0)
			conn->dialled = index_of(others, count, &transport->others[conn->dialled]);
		if (conn->dialled >= 0)
			others[conn->dialled].is_dialled = true;
	}
	memcpy(transport->others, others, sizeof(others));
	transport->other_count = count;
	/* At once, so that the session has a connection to move to when an old address goes. */
	for (size_t i = 0; i < count; i++)
		if (!transport->others[i].is_dialled)
			dial(transport, i);
}
