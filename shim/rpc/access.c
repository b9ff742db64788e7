/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/rpc/access.h"

#include "shim/net/host_port.h"

/* Whether the list allows all, or has the word.  Blanks around its words are none of them. */
static bool list_has(const char *list, struct bytes word)
{
	if (!list || !*list)
		return true;
	while (*list) {
		size_t size = strcspn(list, ",");
		struct bytes one = bytes_of(list, size);

		while (one.size && *one.data == ' ')
			one = bytes_of(one.data + 1, one.size - 1);
		while (one.size && one.data[one.size - 1] == ' ')
			one.size--;
		if (bytes_equal(one, BYTES_LITERAL("*")) || bytes_equal(one, word))
			return true;
		list += size + (list[size] == ',');
	}
	return false;
}

/* Without the port, as Go's SplitHostPort cuts it: what has none, or more than one, stays whole. */
static struct bytes host_name(const char *host)
{
	const struct host_port parts = host_port_split(bytes_of_string(host));

	return parts.port.data && !parts.is_ambiguous ? parts.host : bytes_of_string(host);
}

bool access_is_host_allowed(const char *list, const struct http_request *request)
{
	return request->is_secure || list_has(list, host_name(request->host));
}

const char *access_origin(const char *list, const struct http_request *request)
{
	if (list_has(list, BYTES_LITERAL("*")))
		return "*";
	return *request->origin && list_has(list, bytes_of_string(request->origin))
		       ? request->origin
		       : NULL;
}

bool access_explain(const struct http_request *request, struct buffer *body)
{
	struct bytes host = host_name(request->host);

	return buffer_append_format(
		body,
		"\netcd received your request, but the Host header was unrecognized.\n\n"
		"To fix this, choose one of the following options:\n"
		"- Enable TLS, then any HTTPS request will be allowed.\n"
		"- Add the hostname you want to use to the whitelist in settings.\n"
		"  - e.g. etcd --host-whitelist \"%.*s\"\n\n"
		"This requirement has been added to help prevent \"DNS Rebinding\" attacks"
		" (CVE-2018-5702).\n\n",
		(int)host.size, (const char *)host.data);
}
