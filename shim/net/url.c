/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/net/url.h"

#include "shim/net/host_port.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <string.h>

struct scheme {
	const char *prefix;
	bool is_secure;
	bool is_unix;
};

static_assert(URL_PATH_BYTES == 107 + 1, "the text below names it");

static const struct scheme schemes[] = {
	{"http:", false, false},
	{"https:", true, false},
	{"unix:", false, true},
	{"unixs:", true, true},
};

/* All that parse give what is wrong, or NULL. */

/* In a URL the zone of a link-local address is written %25eth0. */
static const char *copy_host(const char *host, size_t size, struct listen_url *url)
{
	size_t out = 0;

	if (size >= sizeof(url->host))
		return "URL has a host name longer than 253 characters";
	for (size_t i = 0; i < size; i++) {
		if (isspace((unsigned char)host[i]) || strchr("@[]", host[i]))
			return "URL has a host that is neither a name nor an address";
		url->host[out++] = host[i];
		if (host[i] == '%' && size - i > 2 && host[i + 1] == '2' && host[i + 2] == '5')
			i += 2;
	}
	url->host[out] = 0;
	return NULL;
}

/* authority is what stands after "//". */
static const char *parse_tcp(const char *authority, struct listen_url *url)
{
	const struct host_port parts = host_port_split(bytes_of_string(authority));

	if (strpbrk(authority, "/?#"))
		return "URL must not contain a path";
	if (!parts.port.data || (authority[0] == '[' && !parts.is_bracketed))
		return "URL address does not have the form \"host:port\"";
	if (parts.is_ambiguous && !parts.is_bracketed)
		return "URL needs square brackets around an IPv6 address";
	if (parts.number < 0)
		return "URL needs a port number from 0 to 65535";
	url->port = (uint16_t)parts.number;
	return copy_host((const char *)parts.host.data, parts.host.size, url);
}

static const char *parse_unix(const char *path, struct listen_url *url)
{
	size_t size = strcspn(path, "?#");

	if (!size)
		return "URL needs the path of a socket, as in unix:///run/kedge.sock";
	if (size >= sizeof(url->path))
		return "URL has a socket path longer than 107 characters";
	memcpy(url->path, path, size);
	url->path[size] = 0;
	return NULL;
}

static const char *parse(const char *text, struct listen_url *url)
{
	const struct scheme *scheme = NULL;
	const char *rest;

	for (size_t i = 0; i < sizeof(schemes) / sizeof(schemes[0]); i++)
		if (!strncasecmp(text, schemes[i].prefix, strlen(schemes[i].prefix)))
			scheme = &schemes[i];
	if (!scheme)
		return "URL scheme must be http, https, unix, or unixs";
	rest = text + strlen(scheme->prefix);
	if (!strncmp(rest, "//", 2))
		rest += 2;
	else if (!scheme->is_unix || rest[0] != '/')
		return "URL needs \"//\" after its scheme";
	url->is_secure = scheme->is_secure;
	url->is_unix = scheme->is_unix;
	return url->is_unix ? parse_unix(rest, url) : parse_tcp(rest, url);
}

enum err url_parse(const char *text, struct listen_url *ret_url, char *problem,
		   size_t problem_bytes)
{
	struct listen_url url = {0};
	const char *wrong = parse(text, &url);

	if (wrong) {
		snprintf(problem, problem_bytes, "%s: %.200s", wrong, text);
		return ERR_BAD_MEMBER_URLS;
	}
	*ret_url = url;
	return ERR_OK;
}
