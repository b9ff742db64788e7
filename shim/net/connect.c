/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/net/connect.h"

#include "shim/net/host_port.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <sys/time.h>
#include <unistd.h>

/* The attempts in progress, in the order of the targets.  One that has failed has the fd -1. */
struct connect_race {
	struct pollfd attempts[CONNECT_ADDRESSES_MAX];
	size_t started, pending;
	int error; /* of the attempt that came closest to the service */
};

bool connect_resolve(const char *address, struct connect_targets *ret_targets, const char **ret_why)
{
	const struct host_port parts = host_port_split(bytes_of_string(address));
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
	struct connect_targets targets = {0};
	char host[HOST_PORT_BYTES];
	int error;

	if (!parts.port.size || !parts.host.size || parts.host.size >= sizeof(host)) {
		*ret_why = "the address is not in the form HOST:PORT";
		return false;
	}
	snprintf(host, sizeof(host), "%.*s", (int)parts.host.size, (const char *)parts.host.data);
	error = getaddrinfo(host, (const char *)parts.port.data, &hints, &targets.all);
	if (error) {
		*ret_why = gai_strerror(error);
		return false;
	}
	for (const struct addrinfo *one = targets.all; one && targets.count < CONNECT_ADDRESSES_MAX;
	     one = one->ai_next)
		targets.untried[targets.count++] = one;
	*ret_targets = targets;
	return true;
}

void connect_fini(struct connect_targets *targets)
{
	if (targets->all)
		freeaddrinfo(targets->all);
	*targets = (struct connect_targets){0};
}

/* "Connection refused" says more than the "Network is unreachable" of an unused address family. */
static void note_error(struct connect_race *race, int error)
{
	if (!race->error || race->error == ENETUNREACH || race->error == EADDRNOTAVAIL ||
	    race->error == EAFNOSUPPORT)
		race->error = error;
}

static bool start_attempt(struct connect_race *race, const struct addrinfo *at)
{
	int fd = socket(at->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	bool is_started =
		fd >= 0 && (!connect(fd, at->ai_addr, at->ai_addrlen) || errno == EINPROGRESS);

	if (!is_started)
		note_error(race, errno);
	if (!is_started && fd >= 0)
		close(fd);
	race->attempts[race->started++] =
		(struct pollfd){.fd = is_started ? fd : -1, .events = POLLOUT};
	race->pending += is_started;
	return is_started;
}

/* Closes the attempts that have failed.  Returns the index of one that has succeeded, or -1. */
static int find_winner(struct connect_race *race)
{
	for (size_t i = 0; i < race->started; i++) {
		struct pollfd *attempt = &race->attempts[i];
		int error = 0;
		socklen_t size = sizeof(error);

		if (attempt->fd < 0 || !attempt->revents)
			continue;
		if (getsockopt(attempt->fd, SOL_SOCKET, SO_ERROR, &error, &size) ||
		    (!error && fcntl(attempt->fd, F_SETFL, 0)))
			error = errno;
		if (!error)
			return (int)i;
		note_error(race, error);
		close(attempt->fd);
		attempt->fd = -1;
		race->pending--;
	}
	return -1;
}

static int run_race(struct connect_race *race, const struct connect_targets *targets, int wait_ms)
{
	int winner = -1;

	while (winner < 0 && (race->started < targets->count || race->pending)) {
		bool is_last;

		if (race->started < targets->count &&
		    !start_attempt(race, targets->untried[race->started]))
			continue;
		is_last = race->started == targets->count;
		if (poll(race->attempts, race->started, is_last ? wait_ms : CONNECT_STAGGER_MS) >
		    0) {
			winner = find_winner(race);
		} else if (is_last) {
			note_error(race, ETIMEDOUT);
			break;
		}
	}
	return winner;
}

static void set_timeouts(int fd, int wait_ms)
{
	const struct timeval wait = {.tv_sec = wait_ms / 1000, .tv_usec = wait_ms % 1000 * 1000};

	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof(wait));
	setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &wait, sizeof(wait));
}

int connect_next(struct connect_targets *targets, int wait_ms, const char **ret_why)
{
	struct connect_race race = {0};
	int winner = run_race(&race, targets, wait_ms);

	for (size_t i = 0; i < race.started; i++)
		if ((int)i != winner && race.attempts[i].fd >= 0)
			close(race.attempts[i].fd);
	if (winner < 0) {
		*ret_why = strerror(race.error ? race.error : EHOSTUNREACH);
		return -1;
	}
	targets->count--;
	for (size_t i = (size_t)winner; i < targets->count; i++)
		targets->untried[i] = targets->untried[i + 1];
	/* Otherwise a request waits for one more round trip after its TLS handshake. */
	setsockopt(race.attempts[winner].fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
	if (wait_ms > 0)
		set_timeouts(race.attempts[winner].fd, wait_ms);
	return race.attempts[winner].fd;
}

int connect_tcp(const char *address, int wait_ms, const char **ret_why)
{
	struct connect_targets targets;
	int fd;

	if (!connect_resolve(address, &targets, ret_why))
		return -1;
	fd = connect_next(&targets, wait_ms, ret_why);
	connect_fini(&targets);
	return fd;
}
