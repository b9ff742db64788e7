/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/access/request.h"

#include "shim/base/slice.h"
#include "sync/core/rules/rules.h"

#include <ctype.h>
#include <openssl/crypto.h>
#include <stdarg.h>
#include <stdio.h>
#include <strings.h>

#define LABEL_BYTES_MAX 63
#define SUBDOMAIN_BYTES_MAX 253
#define QUOTED_BYTES_MAX 80
/* The arguments for %.*s. */
#define QUOTED(text)                                                                               \
	(int)((text).size < QUOTED_BYTES_MAX ? (text).size : QUOTED_BYTES_MAX),                    \
		(text).size ? (const char *)(text).data : ""

#define FOR_LOGS (1u << ACCESS_LOGS)
#define FOR_STREAMS (1u << ACCESS_EXEC | 1u << ACCESS_ATTACH)

static const char *const verb_names[] = {"logs", "exec", "attach", "port-forward", "unknown"};
static const char *const subresources[] = {"log", "exec", "attach", "portforward"};
static const char *const level_names[] = {"off", "logs", "all"};

static const struct {
	const char *at_kubelet;
	const char *at_api_server;
	unsigned verbs;
} parameters[] = {
	{"follow", "follow", FOR_LOGS},
	{"previous", "previous", FOR_LOGS},
	{"timestamps", "timestamps", FOR_LOGS},
	{"sinceSeconds", "sinceSeconds", FOR_LOGS},
	{"sinceTime", "sinceTime", FOR_LOGS},
	{"tailLines", "tailLines", FOR_LOGS},
	{"limitBytes", "limitBytes", FOR_LOGS},
	{"stream", "stream", FOR_LOGS},
	{"command", "command", 1u << ACCESS_EXEC},
	{"input", "stdin", FOR_STREAMS},
	{"output", "stdout", FOR_STREAMS},
	{"error", "stderr", FOR_STREAMS},
	{"tty", "tty", FOR_STREAMS},
	{"port", "ports", 1u << ACCESS_PORT_FORWARD},
};

static const char *const header_names[] = {
	"Upgrade",
	"X-Stream-Protocol-Version",
	"Sec-WebSocket-Key",
	"Sec-WebSocket-Version",
	"Sec-WebSocket-Protocol",
};

bool access_fail(struct access_error *error, unsigned status, const char *format, ...)
{
	va_list arguments;

	error->status = status;
	va_start(arguments, format);
	vsnprintf(error->text, sizeof(error->text), format, arguments);
	va_end(arguments);
	return false;
}

bool access_unavailable(struct access_error *error, const char *remedy, const char *format, ...)
{
	char cause[PROBLEM_BYTES];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(cause, sizeof(cause), format, arguments);
	va_end(arguments);
	error->cause_size = (int)strlen(cause);
	error->remedy = remedy;
	return access_fail(error, HTTP_STATUS_SERVICE_UNAVAILABLE, "%s. %s", cause, remedy);
}

const char *access_verb_name(enum access_verb verb)
{
	return verb_names[verb];
}

enum access_verb access_verb_parse(const char *name)
{
	enum access_verb verb = ACCESS_LOGS;

	while (verb < ACCESS_VERB_UNKNOWN && strcmp(name, verb_names[verb]) != 0)
		verb++;
	return verb;
}

const char *access_level_name(enum access_level level)
{
	return level_names[level];
}

enum access_level access_level_parse(const char *name)
{
	enum access_level level = ACCESS_LEVEL_ALL;

	while (level > ACCESS_LEVEL_OFF && strcmp(name, level_names[level]) != 0)
		level--;
	return level;
}

bool access_policy_allows(const struct access_policy *policy, enum access_verb verb,
			  struct bytes namespace, struct access_error *error)
{
	enum access_level needed = verb == ACCESS_LOGS ? ACCESS_LEVEL_LOGS : ACCESS_LEVEL_ALL;

	if (policy->level < needed)
		return access_fail(
			error, HTTP_STATUS_FORBIDDEN,
			"the site does not allow %s, because it has `pod-access: %s`. Set "
			"`pod-access: %s` and `pod-access-namespaces` in the site's configuration "
			"(see `kedge config show`), and reload kedge there",
			verb_names[verb], level_names[policy->level], level_names[needed]);
	if (!rules_lists_namespace(bytes_of_string(policy->namespaces), namespace))
		return access_fail(error, HTTP_STATUS_FORBIDDEN,
				   "the site does not allow access to Pods in the namespace %.*s. "
				   "Add it to `pod-access-namespaces` in the site's configuration "
				   "(see `kedge config show`), and reload kedge there",
				   QUOTED(namespace));
	return true;
}

bool access_request_fits(const struct access_request *request, struct access_error *error)
{
	size_t size = request->namespace.size + request->pod.size + request->container.size +
		      request->query.size + request->headers.size;

	return size <= ACCESS_REQUEST_BYTES_MAX ||
	       access_fail(error, HTTP_STATUS_BAD_REQUEST,
			   "the request has %zu bytes, and the limit is %zu. Send a long script "
			   "through standard input",
			   size, (size_t)ACCESS_REQUEST_BYTES_MAX);
}

static bool check_memory(bool fits, struct access_error *error)
{
	return fits ||
	       access_fail(error, HTTP_STATUS_SERVICE_UNAVAILABLE, "the site is out of memory");
}

/* --- names and parameters --------------------------------------------------------------------- */

static bool check_name(const char *kind, struct bytes name, bool is_subdomain,
		       struct access_error *error)
{
	bool is_valid =
		name.size && name.size <= (is_subdomain ? SUBDOMAIN_BYTES_MAX : LABEL_BYTES_MAX);

	for (size_t i = 0; is_valid && i < name.size; i++) {
		uint8_t c = name.data[i];
		bool is_inside = i && i + 1 < name.size;

		is_valid = (c >= 'a' && c <= 'z') || isdigit(c) ||
			   (is_inside && (c == '-' || (is_subdomain && c == '.')));
	}
	return is_valid || access_fail(error, HTTP_STATUS_BAD_REQUEST,
				       "\"%.*s\" is not a valid name for a %s", QUOTED(name), kind);
}

static const char *translate_parameter(enum access_verb verb, struct bytes name)
{
	for (size_t i = 0; i < sizeof(parameters) / sizeof(*parameters); i++)
		if ((parameters[i].verbs & 1u << verb) && slice_is(name, parameters[i].at_kubelet))
			return parameters[i].at_api_server;
	return NULL;
}

static bool append_value(struct bytes value, struct buffer *out, struct access_error *error)
{
	bool fits = true;

	for (size_t i = 0; fits && i < value.size; i++) {
		int c = value.data[i] == '+' ? ' ' : value.data[i];

		if (c == '%') {
			if (value.size - i < 3 || !isxdigit(value.data[i + 1]) ||
			    !isxdigit(value.data[i + 2]))
				return access_fail(error, HTTP_STATUS_BAD_REQUEST,
						   "a parameter has an invalid percent escape");
			c = OPENSSL_hexchar2int(value.data[i + 1]) * 16 +
			    OPENSSL_hexchar2int(value.data[i + 2]);
			i += 2;
		}
		if (isascii(c) && (isalnum(c) || c == '-' || c == '.' || c == '_'))
			fits = buffer_append_format(out, "%c", c);
		else
			fits = buffer_append_format(out, "%%%02X", (unsigned)c);
	}
	return check_memory(fits, error);
}

static bool append_query(const struct access_request *request, struct buffer *out,
			 struct access_error *error)
{
	struct bytes rest = request->query;
	char separator = '?';

	if (request->verb != ACCESS_PORT_FORWARD) {
		if (!check_name("container", request->container, false, error) ||
		    !check_memory(buffer_append_format(out, "?container=%.*s",
						       QUOTED(request->container)),
				  error))
			return false;
		separator = '&';
	}
	for (; rest.size; separator = '&') {
		struct bytes value = slice_cut(&rest, '&'), given = slice_cut(&value, '=');
		const char *name = translate_parameter(request->verb, given);

		if (!name)
			return access_fail(error, HTTP_STATUS_BAD_REQUEST,
					   "the site does not support the parameter \"%.*s\" for "
					   "%s. Omit that option, or upgrade kedge at the site",
					   QUOTED(given), verb_names[request->verb]);
		if (!check_memory(buffer_append_format(out, "%c%s=", separator, name), error) ||
		    !append_value(value, out, error))
			return false;
	}
	return true;
}

/* --- headers ---------------------------------------------------------------------------------- */

static bool is_word(struct bytes text, const char *word)
{
	return text.size == strlen(word) && !strncasecmp((const char *)text.data, word, text.size);
}

/* Removes one line.  Returns the name of its header, or NULL if the line is not passed on. */
static const char *cut_header(struct bytes *headers, struct bytes *ret_value)
{
	struct bytes value = slice_cut(headers, '\n'), name = slice_cut(&value, ':');

	while (slice_skip(&value, " "))
		;
	if (value.size && value.data[value.size - 1] == '\r')
		value.size--;
	for (size_t i = 0; i < value.size; i++)
		if (value.data[i] < ' ' || value.data[i] > '~')
			return NULL;
	*ret_value = value;
	for (size_t i = 0; i < sizeof(header_names) / sizeof(*header_names); i++)
		if (is_word(name, header_names[i]))
			return header_names[i];
	return NULL;
}

bool access_headers_filter(struct bytes headers, struct buffer *out)
{
	while (headers.size) {
		struct bytes value;
		const char *name = cut_header(&headers, &value);

		if (name && !buffer_append_format(out, "%s: %.*s\r\n", name, (int)value.size,
						  (const char *)value.data))
			return false;
	}
	return true;
}

/* Returns NULL unless there is exactly one upgrade, to a protocol of kubectl.  Another protocol,
 * such as h2c, could carry further requests. */
static const char *method_of_upgrade(struct bytes headers)
{
	struct bytes protocol = {0}, value;
	unsigned count = 0;

	while (headers.size) {
		const char *name = cut_header(&headers, &value);

		if (name && !strcmp(name, "Upgrade")) {
			protocol = value;
			count++;
		}
	}
	if (count == 1 && is_word(protocol, "websocket"))
		return "GET";
	return count == 1 && is_word(protocol, "SPDY/3.1") ? "POST" : NULL;
}

static bool append_headers(const struct access_request *request, struct buffer *out)
{
	if (request->verb == ACCESS_LOGS)
		return buffer_append(out, BYTES_LITERAL("Connection: close\r\n"));
	return buffer_append(out, BYTES_LITERAL("Connection: Upgrade\r\nContent-Length: 0\r\n")) &&
	       access_headers_filter(request->headers, out);
}

bool access_request_build(const struct access_request *request, struct buffer *out,
			  struct access_error *error)
{
	const char *method;
	bool fits;

	if (request->verb >= ACCESS_VERB_UNKNOWN)
		return access_fail(
			error, HTTP_STATUS_NOT_IMPLEMENTED,
			"the site does not know this command. Upgrade kedge at the site");
	if (!access_request_fits(request, error) ||
	    !check_name("namespace", request->namespace, false, error) ||
	    !check_name("Pod", request->pod, true, error))
		return false;
	method = request->verb == ACCESS_LOGS ? "GET" : method_of_upgrade(request->headers);
	if (!method)
		return access_fail(error, HTTP_STATUS_BAD_REQUEST,
				   "%s needs an upgrade to WebSocket or SPDY/3.1",
				   verb_names[request->verb]);
	fits = buffer_append_format(out, "%s /api/v1/namespaces/%.*s/pods/%.*s/%s", method,
				    QUOTED(request->namespace), (int)request->pod.size,
				    (const char *)request->pod.data, subresources[request->verb]);
	if (!check_memory(fits, error) || !append_query(request, out, error))
		return false;
	fits = buffer_append(out, BYTES_LITERAL(" HTTP/1.1\r\n")) && append_headers(request, out);
	return check_memory(fits, error);
}
