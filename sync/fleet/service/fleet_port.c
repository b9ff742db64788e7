/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/service/fleet_port.h"

#include "shim/app/cli/verb.h"
#include "shim/base/exit.h"
#include "shim/base/list.h"
#include "shim/base/log.h"
#include "sync/fleet/service/site_requests.h"
#include "sync/fleet/service/site_tls.h"
#include "sync/fleet/service/tls_relay.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <unistd.h>

#define CONNECTIONS_MAX 16384 /* They may also use at most half of the file descriptors. */
/* Slots are used in turn, so the audit log still finds a client that has just disconnected. */
#define SLOTS (2 * CONNECTIONS_MAX)
#define LISTENER SLOTS
#define FIRST_SOURCE 0x7f400000U    /* 127.64.0.0, the address of slot 0 */
#define REWRITTEN_BYTES_MAX (MIB / 2) /* a long head, and a record full of the shortest requests */
#define PATIENCE_MS 30000	    /* for a handshake, and for the client's close */
#define KEEPALIVE_S 180		    /* as in kube-apiserver */
#define STEPS_MAX 16		    /* for one connection, before the others get their turn */
#define TICK_MS 200

struct fleet_connection {
	enum { AWAITS_HELLO, SHAKES_HANDS, RELAYS } phase;
	uint32_t slot;
	struct list node; /* in `deadlines`, or in no list */
	int64_t deadline_ms;
	struct site_requests requests;
	struct buffer rewritten;
	struct tls_relay relay;
};

struct fleet_port {
	const struct apiserver *fleet;
	int fd, epoll_fd;
	pthread_t thread;
	bool has_thread;
	_Atomic bool is_stopping;
	struct site_tls tls; /* zeroed: all connections pass through */
	size_t count, count_max;
	uint32_t last_slot;
	struct list deadlines; /* the earliest is first */
	struct fleet_connection *connections[SLOTS];
	pthread_mutex_t lock; /* guards `clients` */
	struct in6_addr clients[SLOTS];
};

/* --- one connection --------------------------------------------------------------------------- */

/* Changing a registration reports the socket again if it is ready. */
static bool watch(const struct fleet_port *port, int operation, int fd, uint32_t slot)
{
	struct epoll_event event = {.events = EPOLLIN | EPOLLOUT | EPOLLET, .data.u32 = slot};

	return !epoll_ctl(port->epoll_fd, operation, fd, &event);
}

static void set_deadline(struct fleet_port *port, struct fleet_connection *connection)
{
	connection->deadline_ms = child_now_ms() + PATIENCE_MS;
	list_append(&port->deadlines, &connection->node);
}

static void drop(struct fleet_port *port, struct fleet_connection *connection)
{
	SSL_free(connection->relay.client.tls);
	SSL_free(connection->relay.server.tls);
	close(connection->relay.client.fd);
	if (connection->relay.server.fd >= 0)
		close(connection->relay.server.fd);
	site_requests_fini(&connection->requests);
	buffer_fini(&connection->rewritten);
	list_remove(&connection->node);
	port->connections[connection->slot] = NULL;
	port->count--;
	free(connection);
}

static enum relay_result connect_apiserver(struct fleet_port *port,
					   struct fleet_connection *connection)
{
	const struct sockaddr_in from = {.sin_family = AF_INET,
					 .sin_addr = {htonl(FIRST_SOURCE + connection->slot)}};
	const struct sockaddr_in to = {.sin_family = AF_INET,
				       .sin_addr = {htonl(INADDR_LOOPBACK)},
				       .sin_port = htons(port->fleet->port.number)};
	struct relay_side *server = &connection->relay.server;

	server->fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (server->fd < 0 ||
	    setsockopt(server->fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)) ||
	    bind(server->fd, (const struct sockaddr *)&from, sizeof(from)) ||
	    (connect(server->fd, (const struct sockaddr *)&to, sizeof(to)) &&
	     errno != EINPROGRESS) ||
	    !watch(port, EPOLL_CTL_ADD, server->fd, connection->slot) ||
	    (server->tls && SSL_set_fd(server->tls, server->fd) != 1))
		return RELAY_ENDED;
	connection->phase = RELAYS;
	list_remove(&connection->node);
	return RELAY_MOVED;
}

/* A search in the first record is enough.  If it misses the name, the client gets a certificate for
 * other names and gives up. */
static enum relay_result read_hello(struct fleet_port *port, struct fleet_connection *connection)
{
	struct relay_side *client = &connection->relay.client;
	const uint8_t *hello = client->received;
	ssize_t size = recv(client->fd, client->received, sizeof(client->received), MSG_PEEK);

	if (size <= 0)
		return size && errno == EAGAIN ? RELAY_BLOCKED : RELAY_ENDED;
	if (hello[0] == SSL3_RT_HANDSHAKE && size < (ssize_t)sizeof(client->received) &&
	    size < SSL3_RT_HEADER_LENGTH + (hello[3] << 8 | hello[4]))
		return RELAY_BLOCKED;
	if (!port->tls.key || !memmem(hello, (size_t)size, TWIN_DOMAIN, strlen(TWIN_DOMAIN)))
		return connect_apiserver(port, connection);
	client->tls = SSL_new(port->tls.for_clients);
	connection->phase = SHAKES_HANDS;
	return client->tls && SSL_set_fd(client->tls, client->fd) == 1 ? RELAY_MOVED : RELAY_ENDED;
}

static bool rewrite(struct tls_relay *relay, struct bytes *input)
{
	struct fleet_connection *connection = container_of(relay, struct fleet_connection, relay);
	bool ok;

	connection->rewritten.size = 0;
	ok = site_requests_rewrite(&connection->requests, *input, &connection->rewritten);
	*input = buffer_bytes(&connection->rewritten);
	return ok;
}

static enum relay_result shake_hands(struct fleet_port *port, struct fleet_connection *connection)
{
	struct tls_relay *relay = &connection->relay;
	int error = SSL_get_error(relay->client.tls, SSL_accept(relay->client.tls));
	const char *name = SSL_get_servername(relay->client.tls, TLSEXT_NAMETYPE_host_name);

	if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE)
		return RELAY_BLOCKED;
	if (error || !name || !site_requests_init(&connection->requests, name))
		return RELAY_ENDED;
	relay->rewrite = rewrite;
	relay->server.tls = site_tls_represent(&port->tls, relay->client.tls);
	if (!relay->server.tls)
		return RELAY_ENDED;
	SSL_set_connect_state(relay->server.tls);
	return connect_apiserver(port, connection);
}

/* Once the API server has the connection, its own timeouts apply. */
static void advance(struct fleet_port *port, struct fleet_connection *connection)
{
	struct tls_relay *relay = &connection->relay;
	enum relay_result result = RELAY_MOVED;

	ERR_clear_error();
	for (int i = 0; i < STEPS_MAX && result == RELAY_MOVED; i++)
		result = connection->phase == AWAITS_HELLO   ? read_hello(port, connection)
			 : connection->phase == SHAKES_HANDS ? shake_hands(port, connection)
							     : tls_relay_step(relay);
	if (result == RELAY_MOVED &&
	    !(watch(port, EPOLL_CTL_MOD, relay->client.fd, connection->slot) &&
	      watch(port, EPOLL_CTL_MOD, relay->server.fd, connection->slot)))
		result = RELAY_ENDED;
	if (result == RELAY_ENDED)
		drop(port, connection);
	else if (relay->server.has_ended && list_is_empty(&connection->node))
		set_deadline(port, connection);
}

/* --- the thread ------------------------------------------------------------------------------- */

static void remember_client(struct fleet_port *port, uint32_t slot, const struct sockaddr_in6 *peer)
{
	struct in6_addr address = {.s6_addr = {[10] = 0xff, [11] = 0xff}}; /* IPv4 in IPv6 */

	if (peer->sin6_family == AF_INET6)
		address = peer->sin6_addr;
	else
		memcpy(address.s6_addr + 12,
		       (const char *)peer + offsetof(struct sockaddr_in, sin_addr),
		       sizeof(struct in_addr));
	pthread_mutex_lock(&port->lock);
	port->clients[slot] = address;
	pthread_mutex_unlock(&port->lock);
}

/* Returns false if no client waits, or there is no room for one. */
static bool accept_client(struct fleet_port *port)
{
	struct sockaddr_in6 peer = {0};
	struct fleet_connection *connection;
	int fd = -1;

	if (port->count < port->count_max)
		fd = accept4(port->fd, (struct sockaddr *)&peer, &(socklen_t){sizeof(peer)},
			     SOCK_NONBLOCK | SOCK_CLOEXEC);
	if (fd < 0)
		return false;
	connection = calloc(1, sizeof(*connection));
	if (!connection) {
		close(fd);
		return false;
	}
	do
		port->last_slot = (port->last_slot + 1) % SLOTS;
	while (port->connections[port->last_slot]);
	connection->slot = port->last_slot;
	connection->rewritten = BUFFER_INIT(REWRITTEN_BYTES_MAX);
	connection->relay.client.fd = fd;
	connection->relay.server.fd = -1;
	port->connections[connection->slot] = connection;
	port->count++;
	set_deadline(port, connection);
	remember_client(port, connection->slot, &peer);
	if (!watch(port, EPOLL_CTL_ADD, fd, connection->slot))
		drop(port, connection);
	return true;
}

static void drop_overdue(struct fleet_port *port)
{
	int64_t now_ms = child_now_ms();

	list_for_each_safe (node, after, &port->deadlines) {
		struct fleet_connection *connection =
			container_of(node, struct fleet_connection, node);

		if (connection->deadline_ms > now_ms)
			break;
		drop(port, connection);
	}
}

/* An event may be for an earlier connection in the same slot, which does no harm. */
static void *serve(void *context)
{
	struct fleet_port *port = context;
	struct epoll_event events[64];
	bool may_wait = true;
	sigset_t all;

	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, NULL);
	while (!port->is_stopping) {
		int count = epoll_wait(port->epoll_fd, events, sizeof(events) / sizeof(*events),
				       may_wait ? TICK_MS : 0);

		for (int i = 0; i < count; i++)
			if (events[i].data.u32 != LISTENER && port->connections[events[i].data.u32])
				advance(port, port->connections[events[i].data.u32]);
		drop_overdue(port);
		may_wait = !accept_client(port);
	}
	for (size_t i = 0; i < SLOTS; i++)
		if (port->connections[i])
			drop(port, port->connections[i]);
	return NULL;
}

/* --- the port --------------------------------------------------------------------------------- */

static bool name_client(void *context, const char *source, char ret_address[INET6_ADDRSTRLEN])
{
	struct fleet_port *port = context;
	struct in_addr seen;
	struct in6_addr address;

	if (inet_pton(AF_INET, source, &seen) != 1 || ntohl(seen.s_addr) - FIRST_SOURCE >= SLOTS)
		return false;
	pthread_mutex_lock(&port->lock);
	address = port->clients[ntohl(seen.s_addr) - FIRST_SOURCE];
	pthread_mutex_unlock(&port->lock);
	if (IN6_IS_ADDR_V4MAPPED(&address))
		return inet_ntop(AF_INET, address.s6_addr + 12, ret_address, INET6_ADDRSTRLEN);
	return inet_ntop(AF_INET6, &address, ret_address, INET6_ADDRSTRLEN);
}

/* Accepted sockets inherit the options. */
static int start(void *context)
{
	struct fleet_port *port = context;
	struct rlimit files;

	if (!site_tls_open(&port->tls, port->fleet)) {
		site_tls_close(&port->tls);
		log_warn("fleet: cannot sign with ca.key, so the kubeconfigs of the sites' twins "
			 "do not work; restore that file and restart",
			 LOG_STRING("dir", port->fleet->files.dir));
	}
	port->count_max = CONNECTIONS_MAX;
	if (!getrlimit(RLIMIT_NOFILE, &files) && files.rlim_cur / 4 < CONNECTIONS_MAX)
		port->count_max = (size_t)files.rlim_cur / 4;
	setsockopt(port->fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
	setsockopt(port->fd, SOL_SOCKET, SO_KEEPALIVE, &(int){1}, sizeof(int));
	setsockopt(port->fd, IPPROTO_TCP, TCP_KEEPIDLE, &(int){KEEPALIVE_S}, sizeof(int));
	port->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
	if (port->epoll_fd >= 0 && !fcntl(port->fd, F_SETFL, O_NONBLOCK) &&
	    !listen(port->fd, SOMAXCONN) && watch(port, EPOLL_CTL_ADD, port->fd, LISTENER)) {
		errno = pthread_create(&port->thread, NULL, serve, port);
		port->has_thread = !errno;
	}
	return port->has_thread
		       ? EXIT_OK
		       : verb_cannot(strerror(errno), "listen at %s", port->fleet->port.url);
}

int fleet_port_open(struct apiserver *fleet, struct apiserver_front *front,
		    struct fleet_port **ret_port)
{
	struct fleet_port *port = calloc(1, sizeof(*port));

	if (!port || !apiserver_port_hand_over(&fleet->port, &port->fd)) {
		free(port);
		return verb_cannot(strerror(errno), "reserve a port for the API server");
	}
	port->fleet = fleet;
	port->epoll_fd = -1;
	list_init(&port->deadlines);
	pthread_mutex_init(&port->lock, NULL);
	*front = (struct apiserver_front){port, start, name_client};
	*ret_port = port;
	return EXIT_OK;
}

void fleet_port_close(struct fleet_port *port)
{
	if (!port)
		return;
	port->is_stopping = true;
	if (port->has_thread)
		pthread_join(port->thread, NULL);
	if (port->epoll_fd >= 0)
		close(port->epoll_fd);
	close(port->fd);
	site_tls_close(&port->tls);
	pthread_mutex_destroy(&port->lock);
	free(port);
}
