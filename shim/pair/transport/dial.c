/* SPDX-License-Identifier: Apache-2.0 */
/* reach.c - how two boxes reach and know each other: keys, where one listens, whom it calls. */
#include "shim/pair/reach.h"

#include "shim/pair/line_internal.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define EAGER_FAILURES 20 /* so many are followed by the next try at once, */
#define CALM_BEATS 8	  /* then this many beats lie between */
#define LONELY_BEATS 4	  /* the one that is called calls back when nobody has come for so long */
#define BACKLOG 16

/* --- keys ------------------------------------------------------------------------------------- */

static SSL_CTX *next_ssl(void *context)
{
	struct line *line = context;

	SSL_CTX_up_ref(line->ssl);
	return line->ssl;
}

enum err reach_keys(struct line *line, const struct line_config *config, char *problem)
{
	const struct tls_config tls = {.next_ssl = next_ssl, .next_ssl_context = line};
	uint8_t own[BOX_FINGERPRINT_BYTES];
	int order;

	snprintf(problem, LINE_PROBLEM_BYTES, "cannot use the key of this member. See the log");
	if (!box_key_fingerprint(config->key, own))
		return ERR_STORAGE;
	order = memcmp(own, config->other, sizeof(own));
	if (!order) {
		snprintf(problem, LINE_PROBLEM_BYTES,
			 "cannot start the pair: both members have the same key. A member cannot "
			 "pair"
			 " with itself or with a copy of its data directory");
		return ERR_BAD_MEMBER_URLS;
	}
	line->is_chooser = order < 0;
	line->ssl = box_key_context(config->key, line->config.other);
	return line->ssl ? tls_context_new(&tls, NULL, &line->tls, problem) : ERR_STORAGE;
}

/* --- addresses -------------------------------------------------------------------------------- */

static enum err parse(const char *text, struct address *ret_address, char *problem)
{
	const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
				       .ai_socktype = SOCK_STREAM};
	const char *colon = strrchr(text, ':');
	struct addrinfo *found = NULL;
	char host[64];
	size_t size = colon ? (size_t)(colon - text) : 0;

	if (size && size < sizeof(host)) {
		bool is_quoted = text[0] == '[' && colon[-1] == ']';

		snprintf(host, sizeof(host), "%.*s", (int)size - 2 * is_quoted, text + is_quoted);
		if (!getaddrinfo(host, colon + 1, &hints, &found)) {
			memcpy(&ret_address->place, found->ai_addr, found->ai_addrlen);
			ret_address->place_bytes = found->ai_addrlen;
			freeaddrinfo(found);
			return ERR_OK;
		}
	}
	snprintf(problem, LINE_PROBLEM_BYTES,
		 "cannot use %.80s as a member address: write IP:PORT, such as 10.0.0.1:2392 or"
		 " [fd00::1]:2392",
		 text);
	return ERR_BAD_MEMBER_URLS;
}

/* A caller's port is another one each time, and tells nobody anything. */
static void print(const struct sockaddr_storage *place, bool with_port, char *text,
		  size_t text_bytes)
{
	char host[INET6_ADDRSTRLEN] = "?";
	unsigned port = 0;

	if (place->ss_family == AF_INET) {
		const struct sockaddr_in *four = (const struct sockaddr_in *)place;

		inet_ntop(AF_INET, &four->sin_addr, host, sizeof(host));
		port = ntohs(four->sin_port);
	} else if (place->ss_family == AF_INET6) {
		const struct sockaddr_in6 *six = (const struct sockaddr_in6 *)place;

		inet_ntop(AF_INET6, &six->sin6_addr, host, sizeof(host));
		port = ntohs(six->sin6_port);
	}
	if (with_port)
		snprintf(text, text_bytes, strchr(host, ':') ? "[%s]:%u" : "%s:%u", host, port);
	else
		snprintf(text, text_bytes, "%s", host);
}

/* --- who calls us ----------------------------------------------------------------------------- */

static void set_prompt(int fd)
{
	const int yes = 1;

	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof(yes));
}

static void on_caller(uv_poll_t *poll, int status, int events)
{
	struct door *door = container_of(poll, struct door, poll);
	struct sockaddr_storage place = {0};
	socklen_t place_bytes = sizeof(place);
	char address[64];
	int fd = accept4(door->fd, (struct sockaddr *)&place, &place_bytes,
			 SOCK_NONBLOCK | SOCK_CLOEXEC);

	(void)status;
	(void)events;
	if (fd < 0)
		return;
	set_prompt(fd);
	print(&place, false, address, sizeof(address));
	line_add(door->line, fd, -1, address);
}

/* An address that this machine does not have is no reason to serve nobody: the other box is
 * answered there as soon as it has it. */
static int bind_to(struct line *line, int fd, const struct address *address, const char *text)
{
	const struct sockaddr *place = (const struct sockaddr *)&address->place;
	bool is_six = address->place.ss_family == AF_INET6;
	const int yes = 1;

	if (!bind(fd, place, address->place_bytes))
		return 0;
	if (errno != EADDRNOTAVAIL ||
	    setsockopt(fd, is_six ? IPPROTO_IPV6 : IPPROTO_IP, is_six ? IPV6_FREEBIND : IP_FREEBIND,
		       &yes, sizeof(yes)) ||
	    bind(fd, place, address->place_bytes))
		return -1;
	line_problem(line, text,
		     "this machine does not have the address, so the other member cannot connect to"
		     " it. Assign the address to the machine again. To change addresses, run `kedge"
		     " pair set --address` while the members are connected, or `kedge pair replace"
		     " --address` at the leader");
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

static enum err listen_at(struct line *line, const char *text, bool must_have, char *problem)
{
	struct address address = {0};
	struct door *door;
	const int yes = 1;
	int fd;
	enum err e = parse(text, &address, problem);

	if (e)
		return e;
	fd = socket(address.place.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes)) ||
	    (must_have ? bind(fd, (const struct sockaddr *)&address.place, address.place_bytes)
		       : bind_to(line, fd, &address, text)) ||
	    listen(fd, BACKLOG)) {
		snprintf(problem, LINE_PROBLEM_BYTES,
			 "cannot listen on %.80s for the other member: %s%s", text, strerror(errno),
			 remedy_for(errno));
		if (fd >= 0)
			close(fd);
		return ERR_BAD_MEMBER_URLS;
	}
	door = calloc(1, sizeof(*door));
	if (!door || uv_poll_init(loop_uv(line->config.loop), &door->poll, fd)) {
		free(door);
		close(fd);
		return fault(ERR_NOMEM, "a port for the other member");
	}
	door->line = line;
	door->fd = fd;
	line->doors[line->door_count++] = door;
	uv_poll_start(&door->poll, UV_READABLE, on_caller);
	return ERR_OK;
}

static void free_door(uv_handle_t *handle)
{
	struct door *door = container_of((uv_poll_t *)handle, struct door, poll);

	close(door->fd);
	free(door);
}

static void close_door(struct line *line, size_t index)
{
	struct door *door = line->doors[index];

	line->doors[index] = line->doors[--line->door_count];
	uv_poll_stop(&door->poll);
	uv_close((uv_handle_t *)&door->poll, free_door);
}

void reach_close(struct line *line)
{
	while (line->door_count)
		close_door(line, 0);
}

enum err reach_open(struct line *line, const struct line_config *config, char *problem)
{
	enum err e = ERR_OK;

	for (const char *const *other = config->others; *other && !e; other++) {
		if (line->other_count == LINE_ADDRESSES_MAX) {
			snprintf(problem, LINE_PROBLEM_BYTES, "a member has at most %d addresses",
				 LINE_ADDRESSES_MAX);
			return ERR_BAD_MEMBER_URLS;
		}
		e = parse(*other, &line->others[line->other_count], problem);
		line->other_count += !e;
	}
	for (const char *const *listen = config->listen; *listen && !e; listen++) {
		if (line->door_count == LINE_ADDRESSES_MAX) {
			snprintf(problem, LINE_PROBLEM_BYTES, "a member has at most %d addresses",
				 LINE_ADDRESSES_MAX);
			return ERR_BAD_MEMBER_URLS;
		}
		e = listen_at(line, *listen, false, problem);
	}
	return e;
}

/* --- whom we call ----------------------------------------------------------------------------- */

static void dial(struct line *line, size_t index)
{
	struct address *address = &line->others[index];
	int fd = socket(address->place.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	char text[64];

	print(&address->place, true, text, sizeof(text));
	if (fd < 0) {
		line_problem(line, text, strerror(errno));
		return;
	}
	set_prompt(fd);
	if (connect(fd, (const struct sockaddr *)&address->place, address->place_bytes) &&
	    errno != EINPROGRESS) {
		line_problem(line, text, strerror(errno));
		close(fd);
		address->failures++;
		return;
	}
	line_add(line, fd, (int)index, text);
}

void reach_dial(struct line *line)
{
	if (!line->is_chooser && line->lonely_beats < LONELY_BEATS)
		return;
	for (size_t i = 0; i < line->other_count; i++) {
		struct address *address = &line->others[i];

		if (address->is_dialled)
			continue;
		if (address->rest_beats) {
			address->rest_beats--;
			continue;
		}
		address->rest_beats = address->failures < EAGER_FAILURES ? 0 : CALM_BEATS;
		dial(line, i);
	}
}

/* --- changes at run time ---------------------------------------------------------------------- */

static bool is_same(const struct address *a, const struct address *b)
{
	return a->place_bytes == b->place_bytes && !memcmp(&a->place, &b->place, a->place_bytes);
}

static bool is_bound_to(const struct door *door, const char *text)
{
	struct address bound = {.place_bytes = sizeof(bound.place)}, wanted = {0};
	char problem[LINE_PROBLEM_BYTES];

	return !parse(text, &wanted, problem) &&
	       !getsockname(door->fd, (struct sockaddr *)&bound.place, &bound.place_bytes) &&
	       is_same(&bound, &wanted);
}

enum err reach_set_listen(struct line *line, const char *const *addresses,
			  char problem[LINE_PROBLEM_BYTES])
{
	bool is_open[LINE_ADDRESSES_MAX] = {false};
	enum err e = ERR_OK;

	for (size_t door = line->door_count; door-- > 0;) {
		size_t i = 0;

		while (addresses[i] && !is_bound_to(line->doors[door], addresses[i]))
			i++;
		if (addresses[i])
			is_open[i] = true;
		else
			close_door(line, door);
	}
	for (size_t i = 0; addresses[i] && !e; i++)
		if (!is_open[i])
			e = listen_at(line, addresses[i], true, problem);
	return e;
}

/* -1: the list does not have it. */
static int index_of(const struct address *list, size_t count, const struct address *address)
{
	for (size_t i = 0; i < count; i++)
		if (is_same(&list[i], address))
			return (int)i;
	return -1;
}

void reach_set_others(struct line *line, const char *const *addresses)
{
	struct address others[LINE_ADDRESSES_MAX] = {0};
	char problem[LINE_PROBLEM_BYTES];
	size_t count = 0;

	for (; *addresses; addresses++)
		count += !parse(*addresses, &others[count], problem);
	list_for_each (node, &line->talks) {
		struct talk *talk = container_of(node, struct talk, node);

		if (talk->dialled >= 0)
			talk->dialled = index_of(others, count, &line->others[talk->dialled]);
		if (talk->dialled >= 0)
			others[talk->dialled].is_dialled = true;
	}
	memcpy(line->others, others, sizeof(others));
	line->other_count = count;
	/* At once, so that the session has a connection to move to when an old address goes. */
	for (size_t i = 0; i < count; i++)
		if (!line->others[i].is_dialled)
			dial(line, i);
}
