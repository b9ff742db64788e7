/* SPDX-License-Identifier: Apache-2.0 */
/* preflight_listeners.c - predicts whether the server could listen on all of its addresses.
 *
 * config_load() has compared the URLs as they are written.  Here they are resolved first, because
 * localhost and 127.0.0.1, or two spellings of a path, are the same address. */
#include "shim/app/serve/preflight_internal.h"

#include "shim/app/config/url_list.h"
#include "shim/app/runtime/control.h"
#include "shim/base/small_file.h"
#include "shim/net/url.h"

#include <assert.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ADDRESSES_MAX (4 * URL_LIST_MAX + 2) /* four lists, sync-listen and the control socket */
#define CONTROL_NAME_BYTES_MAX 80	     /* with the slash, as in control.c */

struct address {
	enum config_option option;
	char path[PATH_MAX]; /* of a Unix socket, else empty */
	struct in6_addr ip;  /* IPv4 in its IPv4-mapped form */
	uint16_t port;
};

struct listeners {
	const struct preflight *preflight;
	bool has_tls;
	size_t count;
	struct address list[ADDRESSES_MAX];
};

/* --- conflicts -------------------------------------------------------------------------------- */

/* [::] includes every address of both families, and 0.0.0.0 every IPv4 address. */
static bool includes(const struct in6_addr *a, const struct in6_addr *b)
{
	return IN6_IS_ADDR_UNSPECIFIED(a) || IN6_ARE_ADDR_EQUAL(a, b) ||
	       (IN6_IS_ADDR_V4MAPPED(a) && !a->s6_addr32[3] && IN6_IS_ADDR_V4MAPPED(b));
}

static bool overlap(const struct address *a, const struct address *b)
{
	if (a->path[0] || b->path[0])
		return !strcmp(a->path, b->path);
	return a->port && a->port == b->port &&
	       (includes(&a->ip, &b->ip) || includes(&b->ip, &a->ip));
}

static void add(struct listeners *listeners, const struct address *address, const char *text)
{
	for (size_t i = 0; i < listeners->count; i++) {
		if (!overlap(&listeners->list[i], address))
			continue;
		preflight_refuse(listeners->preflight, address->option,
				 "cannot listen on %.400s: %s already uses the same address; give"
				 " each listener its own port or path",
				 text, config_flag(listeners->list[i].option));
		return;
	}
	listeners->list[listeners->count++] = *address;
}

static void add_unix(struct listeners *listeners, enum config_option option, const char *path)
{
	struct address address = {.option = option};

	preflight_resolve_path(path, address.path);
	add(listeners, &address, path);
}

/* --- TCP -------------------------------------------------------------------------------------- */

/* Asks the kernel whether the address is local.  With IP_BIND_ADDRESS_NO_PORT, binding to port 0
 * takes no port. */
static int try_address(const struct addrinfo *found)
{
	int fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	int error, on = 1;

	if (fd < 0)
		return errno;
	setsockopt(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &on, sizeof(on));
	error = bind(fd, found->ai_addr, found->ai_addrlen) ? errno : 0;
	close(fd);
	return error;
}

static struct in6_addr ip_of(const struct addrinfo *found)
{
	struct in6_addr ip = {.s6_addr = {[10] = 0xff, [11] = 0xff}};

	if (found->ai_family == AF_INET6)
		return ((const struct sockaddr_in6 *)(const void *)found->ai_addr)->sin6_addr;
	ip.s6_addr32[3] =
		((const struct sockaddr_in *)(const void *)found->ai_addr)->sin_addr.s_addr;
	return ip;
}

/* Like a listener, this takes the first IPv4 address of the host, else its first address. */
static bool resolve_host(const struct preflight *preflight, const char *host,
			 struct address *address)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
	struct addrinfo *all = NULL, *chosen;
	int error = getaddrinfo(host, "0", &hints, &all);

	if (error) {
		preflight_refuse(
			preflight, address->option,
			"cannot resolve the host \"%s\": %s; use an IP address of this machine",
			host, gai_strerror(error));
		return false;
	}
	assert(all);
	for (chosen = all; chosen && chosen->ai_family != AF_INET;)
		chosen = chosen->ai_next;
	chosen = chosen ? chosen : all;
	address->ip = ip_of(chosen);
	error = try_address(chosen);
	freeaddrinfo(all);
	if (error)
		preflight_refuse(preflight, address->option,
				 "cannot listen on %s: %s; use an IP address of this machine", host,
				 strerror(error));
	return !error;
}

/* This is only a warning, because a capability or a socket unit can provide the port. */
static void warn_of_privileged(const struct preflight *preflight, const struct address *address)
{
	uint64_t first =
		small_file_number("/proc/sys/net/ipv4/ip_unprivileged_port_start", "", 1024);
	char text[256];

	if (!geteuid() || !address->port || address->port >= first)
		return;
	snprintf(
		text, sizeof(text),
		"port %u is privileged. With the installed service, add the address to kedge.socket"
		" with ListenStream=. Any other server needs CAP_NET_BIND_SERVICE",
		address->port);
	config_report(preflight->config, address->option, FINDING_WARNING, text,
		      preflight->findings);
}

/* --- options ---------------------------------------------------------------------------------- */

static void check_url(struct listeners *listeners, enum config_option option, const char *text)
{
	struct address address = {.option = option};
	struct listen_url url;
	char problem[512];

	if (url_parse(text, &url, problem, sizeof(problem))) {
		preflight_refuse(listeners->preflight, option, "%s", problem);
		return;
	}
	listeners->has_tls |= url.is_secure;
	address.port = url.port;
	if (url.is_unix) {
		preflight_socket_file(listeners->preflight, option, url.path);
		add_unix(listeners, option, url.path);
	} else if (!url.host[0] || resolve_host(listeners->preflight, url.host, &address)) {
		warn_of_privileged(listeners->preflight, &address);
		add(listeners, &address, text);
	}
}

static void check_urls(struct listeners *listeners, enum config_option option, const char *urls)
{
	struct url_list list;

	if (!url_list_init(&list, urls))
		preflight_refuse(listeners->preflight, option, "out of memory");
	for (size_t i = 0; i < list.count; i++)
		check_url(listeners, option, list.urls[i]);
	url_list_fini(&list);
}

static void check_control_socket(struct listeners *listeners)
{
	const struct config *config = listeners->preflight->config;
	const char *path = config->control_socket, *name = strrchr(path, '/');
	char default_path[PATH_MAX];

	if (!path[0]) {
		snprintf(default_path, sizeof(default_path), "%s/" CONTROL_SOCKET_NAME,
			 config->data_dir);
		add_unix(listeners, CONFIG_control_socket, default_path);
	} else if (strlen(path) >= URL_PATH_BYTES &&
		   (!name || strlen(name) > CONTROL_NAME_BYTES_MAX)) {
		preflight_refuse(listeners->preflight, CONFIG_control_socket,
				 "the file name is longer than %d bytes; choose a shorter one",
				 CONTROL_NAME_BYTES_MAX - 1);
	} else {
		preflight_socket_file(listeners->preflight, CONFIG_control_socket, path);
		add_unix(listeners, CONFIG_control_socket, path);
	}
}

bool preflight_listeners(const struct preflight *preflight)
{
	const struct config *config = preflight->config;
	struct listeners *listeners = calloc(1, sizeof(*listeners));
	char sync_url[URL_HOST_BYTES + 16];
	bool has_tls;

	if (!listeners) {
		preflight_refuse(preflight, CONFIG_listen_client_urls, "out of memory");
		return false;
	}
	listeners->preflight = preflight;
	check_urls(listeners, CONFIG_listen_client_urls, config->listen_client_urls);
	check_urls(listeners, CONFIG_listen_client_http_urls, config->listen_client_http_urls);
	check_urls(listeners, CONFIG_listen_metrics_urls, config->listen_metrics_urls);
	check_urls(listeners, CONFIG_listen_admin_urls, config->listen_admin_urls);
	snprintf(sync_url, sizeof(sync_url), "http://%s", config->sync_listen);
	if (config->sync_listen[0])
		check_url(listeners, CONFIG_sync_listen, sync_url);
	check_control_socket(listeners);
	has_tls = listeners->has_tls;
	free(listeners);
	return has_tls;
}
