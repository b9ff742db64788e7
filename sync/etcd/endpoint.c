/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/etcd/endpoint.h"

#include "shim/base/problem.h"
#include "shim/net/host_port.h"

#include <ctype.h>
#include <stdio.h>
#include <strings.h>

#define FORM "write https://HOST:2379, or http:// where it has no TLS"

static const struct scheme {
	const char *text;
	const char *target; /* what gRPC has in its place */
	bool is_secure;
	bool is_unix;
} schemes[] = {
	{"https://", "", true, false},	   {"http://", "", false, false},
	{"unixs://", "unix:", true, true}, {"unix://", "unix:", false, true},
	{"unixs:", "unix:", true, true},   {"unix:", "unix:", false, true},
};

static const struct scheme *scheme_of(const char *text)
{
	for (size_t i = 0; i < sizeof(schemes) / sizeof(*schemes); i++)
		if (!strncasecmp(text, schemes[i].text, strlen(schemes[i].text)))
			return &schemes[i];
	return NULL;
}

/* Digits behind the last colon, which is not inside of an IPv6 address. */
static bool has_port(const char *place)
{
	const struct host_port parts = host_port_split(bytes_of_string(place));

	return parts.host.size && parts.number >= 0 && !parts.is_ambiguous;
}

/* As in etcdctl, only the host and port of a URL count, and a missing host is this machine. */
static void find_place(const char *text, const struct scheme *scheme,
		       char place[ETCD_ENDPOINT_BYTES])
{
	size_t size;

	if (scheme)
		text += strlen(scheme->text);
	size = strlen(text);
	if (scheme && !scheme->is_unix) {
		const char *at = memrchr(text, '@', strcspn(text, "/?#"));

		text = at ? at + 1 : text;
		size = strcspn(text, "/?#");
	}
	snprintf(place, ETCD_ENDPOINT_BYTES, "%s%.*s",
		 text[0] == ':' && isdigit((unsigned char)text[1]) ? "localhost" : "", (int)size,
		 text);
}

static enum err parse_one(struct endpoint *endpoint, bool has_files, char *problem)
{
	const struct scheme *scheme = scheme_of(endpoint->name);
	char place[ETCD_ENDPOINT_BYTES];

	find_place(endpoint->name, scheme, place);
	endpoint->is_secure = scheme ? scheme->is_secure : has_files;
	if (!*place || (!scheme && strstr(place, "://")))
		return problem_say(problem, ERR_MALFORMED, "endpoint \"%s\" has no address: " FORM,
				   endpoint->name);
	if (!(scheme && scheme->is_unix) && !has_port(place))
		return problem_say(problem, ERR_MALFORMED,
				   "endpoint \"%s\" does not end in a port: " FORM, endpoint->name);
	if (scheme && !scheme->is_secure && has_files)
		return problem_say(problem, ERR_MALFORMED,
				   "endpoint \"%s\" does not use TLS, but certificates are given."
				   " Use https://, or omit the certificates",
				   endpoint->name);
	snprintf(endpoint->target, sizeof(endpoint->target), "%s%.*s", scheme ? scheme->target : "",
		 (int)(ETCD_ENDPOINT_BYTES - sizeof("unix:")), place);
	return ERR_OK;
}

enum err endpoints_parse(const char *text, bool has_files,
			 struct endpoint ret_endpoints[ETCD_ENDPOINTS_MAX], size_t *ret_count,
			 char problem[STORE_PROBLEM_BYTES])
{
	size_t count = 0;
	enum err e = ERR_OK;

	while (!e) {
		size_t size, rest;

		text += strspn(text, " \t\n");
		size = rest = strcspn(text, ",");
		while (size && isspace((unsigned char)text[size - 1]))
			size--;
		if (count == ETCD_ENDPOINTS_MAX)
			return problem_say(problem, ERR_MALFORMED,
					   "too many endpoints: give at most %d",
					   ETCD_ENDPOINTS_MAX);
		if (size >= ETCD_ENDPOINT_BYTES - sizeof("unix:"))
			return problem_say(problem, ERR_MALFORMED,
					   "an endpoint of %zu characters is too long: " FORM,
					   size);
		snprintf(ret_endpoints[count].name, ETCD_ENDPOINT_BYTES, "%.*s", (int)size, text);
		e = parse_one(&ret_endpoints[count++], has_files, problem);
		if (!text[rest])
			break;
		text += rest + 1;
	}
	*ret_count = count;
	return e;
}
