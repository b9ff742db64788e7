/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/lib/cable.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define PIECE_BYTES 4096
#define LOOK_MS 10 /* how soon a switch takes effect */

struct relay {
	struct cable *cable;
	unsigned generation;
	int from;
	int to;
	int direction;
	_Atomic int *users; /* of both sockets; the last one closes them */
};

static void must(bool holds, const char *what)
{
	if (holds)
		return;
	fprintf(stderr, "cable: %s: %s\n", what, strerror(errno));
	abort();
}

static void nap(uint64_t ns)
{
	const struct timespec time = {(time_t)(ns / 1000000000), (long)(ns % 1000000000)};

	nanosleep(&time, NULL);
}

static bool is_over(const struct relay *relay)
{
	return atomic_load(&relay->cable->is_closing) ||
	       atomic_load(&relay->cable->generation) != relay->generation;
}

static bool pass(const struct relay *relay, const uint8_t *bytes, size_t size)
{
	struct cable *cable = relay->cable;
	uint64_t rate;

	for (size_t sent = 0; sent < size;) {
		ssize_t more;

		while (atomic_load(&cable->is_holed[relay->direction]) && !is_over(relay))
			nap(LOOK_MS * 1000000);
		if (is_over(relay))
			return false;
		more = send(relay->to, bytes + sent, size - sent, MSG_NOSIGNAL);
		if (more <= 0)
			return false;
		sent += (size_t)more;
	}
	atomic_fetch_add(&cable->carried[relay->direction], size);
	rate = atomic_load(&cable->bytes_a_second);
	if (rate)
		nap(size * 1000000000 / rate);
	return true;
}

static void *relay_main(void *argument)
{
	struct relay *relay = argument;
	struct cable *cable = relay->cable;
	uint8_t bytes[PIECE_BYTES];

	while (!is_over(relay)) {
		struct pollfd poll_fd = {.fd = relay->from, .events = POLLIN};
		ssize_t size;

		if (!poll(&poll_fd, 1, LOOK_MS))
			continue;
		size = recv(relay->from, bytes, sizeof(bytes), 0);
		if (size <= 0 || !pass(relay, bytes, (size_t)size))
			break;
	}
	shutdown(relay->from, SHUT_RDWR);
	shutdown(relay->to, SHUT_RDWR);
	if (atomic_fetch_sub(relay->users, 1) == 1) {
		close(relay->from);
		close(relay->to);
		free((void *)relay->users);
	}
	free(relay);
	atomic_fetch_sub(&cable->relays, 1);
	return NULL;
}

static void start(struct cable *cable, int from, int to, int direction, _Atomic int *users)
{
	struct relay *relay = malloc(sizeof(*relay));
	pthread_t thread;

	must(relay, "memory");
	*relay = (struct relay){cable, atomic_load(&cable->generation), from, to, direction, users};
	atomic_fetch_add(&cable->relays, 1);
	must(!pthread_create(&thread, NULL, relay_main, relay), "thread");
	pthread_detach(thread);
}

static struct sockaddr_in loopback(uint16_t port)
{
	return (struct sockaddr_in){.sin_family = AF_INET,
				    .sin_port = htons(port),
				    .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

static void serve(struct cable *cable, int caller)
{
	const struct sockaddr_in place = loopback(cable->to);
	const int yes = 1;
	int called = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	_Atomic int *users;

	must(called >= 0, "socket");
	if (connect(called, (const struct sockaddr *)&place, sizeof(place))) {
		close(called);
		close(caller);
		return;
	}
	setsockopt(called, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof(yes));
	setsockopt(caller, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof(yes));
	users = malloc(sizeof(*users));
	must(users, "memory");
	atomic_init(users, 2);
	start(cable, caller, called, 0, users);
	start(cable, called, caller, 1, users);
}

static void *cable_main(void *argument)
{
	struct cable *cable = argument;

	while (!atomic_load(&cable->is_closing)) {
		struct pollfd poll_fd = {.fd = cable->listener, .events = POLLIN};

		if (atomic_load(&cable->is_holed[0]) || atomic_load(&cable->is_holed[1]))
			nap(LOOK_MS * 1000000); /* no handshake of TCP passes, either */
		else if (poll(&poll_fd, 1, LOOK_MS))
			serve(cable, accept(cable->listener, NULL, NULL));
	}
	return NULL;
}

static int listener_at(uint16_t *port)
{
	struct sockaddr_in place = loopback(*port);
	socklen_t size = sizeof(place);
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	must(fd >= 0 && !bind(fd, (const struct sockaddr *)&place, size) && !listen(fd, 16) &&
		     !getsockname(fd, (struct sockaddr *)&place, &size),
	     "listening");
	*port = ntohs(place.sin_port);
	return fd;
}

uint16_t cable_free_port(void)
{
	uint16_t port = 0;

	close(listener_at(&port));
	return port;
}

void cable_open(struct cable *cable, uint16_t to)
{
	*cable = (struct cable){.to = to};
	cable->listener = listener_at(&cable->port);
	must(!pthread_create(&cable->thread, NULL, cable_main, cable), "thread");
}

void cable_close(struct cable *cable)
{
	atomic_store(&cable->is_closing, true);
	pthread_join(cable->thread, NULL);
	while (atomic_load(&cable->relays))
		nap(1000000);
	close(cable->listener);
}

void cable_break(struct cable *cable)
{
	atomic_fetch_add(&cable->generation, 1);
}

void cable_cut(struct cable *cable, bool is_cut)
{
	atomic_store(&cable->is_holed[0], is_cut);
	atomic_store(&cable->is_holed[1], is_cut);
}
