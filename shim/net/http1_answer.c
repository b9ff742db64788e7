/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/net/http1_head.h"
#include "shim/net/http1_internal.h"

#include <assert.h>

static bool append_text(struct buffer *buffer, const char *text)
{
	return buffer_append(buffer, bytes_of_string(text));
}

/* Returns the value of the Connection header, or NULL to omit the header. */
static const char *connection_word(const struct http1_session *session)
{
	if (session->is_last)
		return "close";
	return session->parser.http_major == 1 && session->parser.http_minor == 0 ? "keep-alive"
										  : NULL;
}

/* Charges a response to the server's memory budget, because it may be large and stays in memory
 * until it is sent. */
static bool count_answer(struct http1_session *session, size_t bytes)
{
	if (!net_memory_take(session->body.memory, session->output_counted, bytes))
		return false;
	session->output_counted += bytes;
	return true;
}

/* Appends a piece of a streaming response. */
static bool append_part(struct http1_session *session, struct bytes part)
{
	struct buffer *output = &session->output;

	if (!part.size)
		return true;
	if (!count_answer(session, part.size))
		return false;
	if (!session->is_chunked)
		return buffer_append(output, part);
	return buffer_append_format(output, "%zx\r\n", part.size) && buffer_append(output, part) &&
	       append_text(output, "\r\n");
}

/* Queues the response to the current request, or the start of a streaming one.  Frees
 * reply->body. */
static enum err answer(struct http1_session *session, struct http_reply *reply)
{
	bool is_head = session->parser.method == HTTP_HEAD;
	struct bytes body;
	bool ok;

	/* A streaming response has no length: it uses chunks, or ends with the connection. */
	session->is_chunked = reply->is_open && session->parser.http_minor;
	session->is_last |= reply->is_open && !session->is_chunked;
	if (!reply->is_open && session->keeps_body && !count_answer(session, reply->body.size)) {
		reply->status = 429;
		reply->body.size = 0;
	}
	body = buffer_bytes(&reply->body);
	ok = http1_write_head(reply, connection_word(session), session->is_chunked,
			      &session->output);
	if (ok && reply->is_open)
		ok = append_part(session, body);
	else if (ok && !is_head)
		ok = buffer_append(&session->output, body);

	buffer_fini(&reply->body);
	session->request_count += !reply->is_open;
	return ok ? ERR_OK : fault(ERR_NOMEM, "no memory for an HTTP answer");
}

/* Sends an error response and ends the connection, because the remaining input cannot be parsed. */
enum err http1_refuse(struct http1_session *session, int status, const char *text)
{
	static const struct http_header nosniff[] = {{"x-content-type-options", "nosniff"}, {0}};
	struct http_reply reply = {
		.status = status,
		.content_type = "text/plain; charset=utf-8",
		.headers = nosniff,
		.body = BUFFER_INIT(4096),
	};

	assert(!session->is_last);
	session->is_last = true;
	session->in_request = false;
	if (!append_text(&reply.body, text)) {
		buffer_fini(&reply.body);
		return fault(ERR_NOMEM, "no memory for an HTTP answer");
	}
	return answer(session, &reply);
}

static void answer_later(struct http_later *later, struct http_reply *reply)
{
	struct http1_session *session = later->asker;

	if (!session) {
		buffer_fini(&reply->body);
		return;
	}
	session->is_open = reply->is_open;
	if (!reply->is_open)
		session->later = NULL;
	if (answer(session, reply))
		session->is_broken = true;
	session->config.on_wants_send(session->config.owner);
}

static void continue_stream(struct http_later *later, struct buffer *part, bool is_last)
{
	struct http1_session *session = later->asker;

	if (session) {
		if (!append_part(session, buffer_bytes(part)) ||
		    (is_last && session->is_chunked && !append_text(&session->output, "0\r\n\r\n")))
			session->is_broken = true;
		if (is_last) {
			session->later = NULL;
			session->is_open = false;
			session->request_count++;
		}
		session->config.on_wants_send(session->config.owner);
	}
	buffer_fini(part);
}

static const char *header_of(const struct http_request *request, const char *name)
{
	return http1_field(request->headers, name, NULL);
}

enum err http1_answer_request(struct http1_session *session)
{
	const char *host = http1_field(&session->fields, "host", NULL);
	const char *origin = http1_field(&session->fields, "origin", NULL);
	struct http_request request = {
		.method = http_method_str((enum http_method)session->parser.method),
		.host = host ? host : "",
		.origin = origin ? origin : "",
		.peer_address = session->config.peer_address,
		.common_name = session->config.common_name,
		.certificate = session->config.certificate,
		.header = header_of,
		.headers = &session->fields,
		.body = buffer_bytes(&session->body.bytes),
		.is_secure = session->config.is_secure,
	};
	struct http_reply reply = {.status = 500, .body = BUFFER_INIT(SIZE_MAX / 4)};

	if (session->is_draining || !http_should_keep_alive(&session->parser) ||
	    session->parser.method == HTTP_CONNECT)
		session->is_last = true;
	http1_split_url(session->url, session->url_size, session->parser.method, &request);
	session->config.on_request(session->config.context, &request, &reply);
	http1_body_fini(&session->body);
	if (!reply.later)
		return answer(session, &reply);
	buffer_fini(&reply.body);
	session->later = reply.later;
	session->later->asker = session;
	session->later->answer = answer_later;
	session->later->go_on = continue_stream;
	return ERR_OK;
}
