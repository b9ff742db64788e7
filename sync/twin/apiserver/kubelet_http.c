/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/apiserver/kubelet_http.h"

#include "shim/base/plain.h"
#include "shim/net/http1_head.h"
#include "sync/twin/apiserver/websocket.h"

#include <strings.h>

/* --- requests --------------------------------------------------------------------------------- */

/* Returns the text before the separator, or all of it, and leaves what follows in `rest`. */
static struct bytes take_until(struct bytes *rest, const char *separator)
{
	const uint8_t *at = memmem(rest->data, rest->size, separator, strlen(separator));
	struct bytes taken = bytes_of(rest->data, at ? (size_t)(at - rest->data) : rest->size);
	size_t used = at ? taken.size + strlen(separator) : taken.size;

	*rest = bytes_of(rest->data + used, rest->size - used);
	return taken;
}

static bool equals(struct bytes text, const char *word)
{
	return bytes_equal(text, bytes_of_string(word));
}

struct bytes kubelet_http_target(struct bytes head, const char *method)
{
	struct bytes rest = head, line, target;

	if (take_until(&rest, "\r\n\r\n").size + 4 != head.size || memchr(head.data, 0, head.size))
		return BYTES_LITERAL("");
	line = take_until(&head, "\r\n");
	if (!equals(take_until(&line, " "), method))
		return BYTES_LITERAL("");
	target = take_until(&line, " ");
	return equals(line, "HTTP/1.1") ? target : BYTES_LITERAL("");
}

static bool find_verb(struct bytes name, enum access_verb *ret_verb)
{
	static const char *const names[] = {
		[ACCESS_LOGS] = "containerLogs",
		[ACCESS_EXEC] = "exec",
		[ACCESS_ATTACH] = "attach",
		[ACCESS_PORT_FORWARD] = "portForward",
	};

	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
		if (equals(name, names[i])) {
			*ret_verb = (enum access_verb)i;
			return true;
		}
	return false;
}

bool kubelet_http_parse(struct bytes head, struct access_request *ret_request)
{
	struct access_request request = {.query = kubelet_http_target(head, "GET")};
	struct bytes path;

	if (!request.query.size)
		request.query = kubelet_http_target(head, "POST");
	path = take_until(&request.query, "?");
	if (take_until(&path, "/").size || !find_verb(take_until(&path, "/"), &request.verb))
		return false;
	request.namespace = take_until(&path, "/");
	request.pod = take_until(&path, "/");
	request.container = take_until(&path, "/");
	if (path.size || !request.namespace.size || !request.pod.size ||
	    (request.container.size == 0) != (request.verb == ACCESS_PORT_FORWARD))
		return false;
	take_until(&head, "\r\n");
	request.headers = bytes_of(head.data, head.size - 2);
	*ret_request = request;
	return true;
}

struct bytes kubelet_http_header(struct bytes head, const char *name)
{
	take_until(&head, "\r\n");
	while (head.size) {
		struct bytes line = take_until(&head, "\r\n"), found = take_until(&line, ": ");

		if (found.size == strlen(name) &&
		    !strncasecmp((const char *)found.data, name, found.size))
			return line;
	}
	return BYTES_LITERAL("");
}

const uint8_t *kubelet_http_websocket_key(struct bytes head)
{
	struct bytes key = kubelet_http_header(head, "Sec-WebSocket-Key");
	struct bytes protocols = kubelet_http_header(head, "Sec-WebSocket-Protocol");

	if (key.size != WEBSOCKET_KEY_BYTES)
		return NULL;
	return equals(take_until(&protocols, ","), WEBSOCKET_PROTOCOL) ? key.data : NULL;
}

/* --- refusals --------------------------------------------------------------------------------- */

static bool append_status(struct buffer *body, int status, const char *message)
{
	const char *reason = status == 400 ? "BadRequest" : status == 403 ? "Forbidden" : "";

	return buffer_append_format(body,
				    "{\"apiVersion\":\"v1\",\"kind\":\"Status\","
				    "\"status\":\"Failure\",\"code\":%d,\"reason\":\"%s\","
				    "\"message\":\"",
				    status, reason) &&
	       plain_append(body, PLAIN_STRING, bytes_of_string(message)) &&
	       buffer_append_format(body, "\"}");
}

/* If a WebSocket handshake fails, kubectl repeats the command with SPDY.  The command may already
 * have started at the site, so this completes the handshake and then reports the failure. */
static bool refuse_in_websocket(const uint8_t *key, struct bytes status, struct buffer *out)
{
	return websocket_accept(out, key) && websocket_send(out, WEBSOCKET_STATUS, status) &&
	       websocket_close(out, true);
}

/* For logs, the API server uses the body as its message, and discards it with most statuses.  All
 * other responses reach a client that expects a Status object. */
bool kubelet_http_refuse(struct bytes head, int status, const char *message, struct buffer *out)
{
	struct access_request request;
	bool is_logs = kubelet_http_parse(head, &request) && request.verb == ACCESS_LOGS, ok;
	const uint8_t *key = kubelet_http_websocket_key(head);
	struct bytes raw = bytes_of_string(message);
	struct http_reply reply = {.status = status == 400 || status == 403 ? status : 500,
				   .content_type = is_logs ? "text/plain" : "application/json",
				   .body = BUFFER_INIT(KUBELET_REFUSAL_BYTES_MAX)};
	char text[KUBELET_MESSAGE_BYTES_MAX];

	plain_copy(text, sizeof(text), PLAIN_TEXT, &raw);
	ok = is_logs ? buffer_append(&reply.body, bytes_of_string(text))
		     : append_status(&reply.body, reply.status, text);
	if (key)
		ok = ok && refuse_in_websocket(key, buffer_bytes(&reply.body), out);
	else
		ok = ok && http1_write_head(&reply, "close", false, out) &&
		     buffer_append(out, buffer_bytes(&reply.body));
	buffer_fini(&reply.body);
	return ok;
}
