/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/link/proxy.h"

#include "shim/net/host_port.h"
#include "shim/net/subnet.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#define OPTION "sync-proxy"
#define DIRECT "none"
#define SCHEME "http://"
#define DEFAULT_PORT "80"
#define HOST_BYTES_MAX 253
#define HOST_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._"

static const char *option_url, *option_credentials_file;

void proxy_configure(const char *url, const char *credentials_file)
{
	option_url = url && url[0] ? url : NULL;
	option_credentials_file = credentials_file && credentials_file[0] ? credentials_file : NULL;
}

/* --- the URL ---------------------------------------------------------------------------------- */

static bool percent_decode(const char *from, const char *end, char to[PROXY_CREDENTIALS_BYTES])
{
	size_t size = 0;

	while (from < end && size < PROXY_CREDENTIALS_BYTES - 2) {
		if (from[0] == '%' && end - from > 2 && isxdigit((unsigned char)from[1]) &&
		    isxdigit((unsigned char)from[2])) {
			to[size++] = (char)strtol((char[]){from[1], from[2], 0}, NULL, 16);
			from += 3;
		} else {
			to[size++] = *from++;
		}
	}
	if (size && !memchr(to, ':', size))
		to[size++] = ':'; /* Basic authentication needs it even without a password. */
	to[size] = 0;
	return from == end && strlen(to) == size;
}

static bool has_valid_host(const struct host_port *parts)
{
	const char *characters = parts->is_bracketed ? "0123456789abcdefABCDEF:." : HOST_CHARACTERS;

	return parts->host.size && parts->host.size <= HOST_BYTES_MAX &&
	       strspn((const char *)parts->host.data, characters) == parts->host.size;
}

/* Returns the fault without quoting the URL, which may contain a password anywhere. */
static const char *parse_url(const char *url, struct proxy *proxy)
{
	const char *at = strrchr(url, '@');
	struct host_port parts;
	size_t size;

	if (!strncasecmp(url, SCHEME, strlen(SCHEME)))
		url += strlen(SCHEME);
	else if (strstr(url, "://"))
		return "only http:// proxies are supported";
	if (at && !percent_decode(url, at, proxy->credentials))
		return "the user name and password are too long or contain a NUL byte";
	if (at)
		url = at + 1;
	size = strcspn(url, "/?#");
	parts = host_port_split(bytes_of(url, size));
	if (!has_valid_host(&parts))
		return "the host name is missing or invalid";
	if (parts.port.data && parts.number < 1)
		return "the port is not a number from 1 to 65535";
	if (url[size] && strcmp(url + size, "/") != 0)
		return "the URL has text after the host and port";
	snprintf(proxy->address, sizeof(proxy->address), "%.*s%s", (int)size, url,
		 parts.port.data ? "" : ":" DEFAULT_PORT);
	return NULL;
}

/* Options are visible in the process list and at /debug/vars, so they may hold no password. */
const char *proxy_check_option(const char *url)
{
	struct proxy proxy;

	if (!url[0] || !strcmp(url, DIRECT))
		return NULL;
	if (strchr(url, '@'))
		return "the URL must not contain credentials; put them in the file named by "
		       "sync-proxy-credentials-file";
	return parse_url(url, &proxy);
}

/* --- NO_PROXY --------------------------------------------------------------------------------- */

/* "example.com", ".example.com" and "*.example.com" match the domain and all names below it. */
static bool is_in_domain(struct bytes domain, const char *host)
{
	size_t size = strlen(host);

	while (domain.size && (domain.data[0] == '*' || domain.data[0] == '.'))
		domain = bytes_of(domain.data + 1, domain.size - 1);
	if (domain.size && domain.data[domain.size - 1] == '.')
		domain.size--;
	if (!domain.size || domain.size > size ||
	    strncasecmp(host + size - domain.size, (const char *)domain.data, domain.size) != 0)
		return false;
	return domain.size == size || host[size - domain.size - 1] == '.';
}

static bool entry_matches(struct bytes entry, const char *host, int port)
{
	const struct host_port parts = host_port_split(entry);

	if (bytes_equal(entry, BYTES_LITERAL("*")))
		return true;
	/* An IPv6 address can have a port only if it is in brackets. */
	if (!parts.is_ambiguous) {
		if (parts.port.data && parts.number != port)
			return false;
		entry = parts.host;
	}
	return subnet_is_address(host) ? subnet_contains(entry, host) : is_in_domain(entry, host);
}

/* Returns the name of the first variable that is set and not empty, or NULL. */
static const char *first_set(const char *upper, const char *lower)
{
	const char *value = getenv(upper);

	if (value && value[0])
		return upper;
	value = getenv(lower);
	return value && value[0] ? lower : NULL;
}

static bool is_excluded(const char *host, int port)
{
	const char *name = first_set("NO_PROXY", "no_proxy");
	const char *list = name ? getenv(name) : NULL;
	struct bytes entry;

	while (list && subnet_list_next(&list, &entry))
		if (entry_matches(entry, host, port))
			return true;
	return false;
}

/* --- the choice ------------------------------------------------------------------------------- */

/* O_NONBLOCK keeps a named pipe from blocking the caller's event loop. */
static const char *read_credentials(const char *path, char to[PROXY_CREDENTIALS_BYTES])
{
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	ssize_t size = fd < 0 ? -1 : read(fd, to, PROXY_CREDENTIALS_BYTES);
	int error = errno;

	if (fd >= 0)
		close(fd);
	if (size < 0)
		return strerror(error);
	if (size == PROXY_CREDENTIALS_BYTES)
		return "the file is too long";
	while (size && (to[size - 1] == '\n' || to[size - 1] == '\r'))
		size--;
	to[size] = 0;
	if (!strchr(to, ':') || strcspn(to, "\r\n") != (size_t)size)
		return "the file has the wrong format";
	return NULL;
}

bool proxy_select(const char *host, int port, struct proxy *ret_proxy,
		  char problem[PROXY_PROBLEM_BYTES])
{
	const char *source = option_url ? OPTION : first_set("HTTPS_PROXY", "https_proxy");
	const char *url = option_url || !source ? option_url : getenv(source);
	const char *fault;

	*ret_proxy = (struct proxy){.source = source};
	if (!url || (option_url ? !strcmp(url, DIRECT) : is_excluded(host, port)))
		return true;
	fault = parse_url(url, ret_proxy);
	if (fault) {
		snprintf(problem, PROXY_PROBLEM_BYTES,
			 "cannot use %s: %s. Use the form http://HOST:PORT, or set sync-proxy to "
			 "none for a direct connection",
			 source, fault);
		return false;
	}
	if (option_credentials_file)
		fault = read_credentials(option_credentials_file, ret_proxy->credentials);
	if (fault)
		snprintf(problem, PROXY_PROBLEM_BYTES,
			 "cannot read sync-proxy-credentials-file %.160s: %s. The file must be "
			 "readable by kedge and contain one line, USER:PASSWORD",
			 option_credentials_file, fault);
	return !fault;
}
