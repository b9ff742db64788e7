/* SPDX-License-Identifier: Apache-2.0 */
/* docs/internals/libraries.md says why this uses http-parser instead of its successor llhttp.
 * libevent and libmicrohttpd bring sockets and loops of their own. */
#include "shim/net/http1.h"

#include "shim/net/http1_head.h"
#include "shim/net/http1_internal.h"

#include <assert.h>
#include <http_parser.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define PULL_BYTES_MAX (64 * 1024)

/* --- the parser's events: non-zero stops it --------------------------------------------------- */

static struct http1_session *session_of(http_parser *parser)
{
	return parser->data;
}

static int on_message_begin(http_parser *parser)
{
	struct http1_session *session = session_of(parser);

	session->in_request = true;
	session->url_size = session->header_bytes = session->body_bytes = 0;
	session->keeps_body = false;
	http1_fields_begin(&session->fields);
	return 0;
}

static bool count_header_bytes(struct http1_session *session, size_t size)
{
	session->header_bytes += size; /* cannot wrap: size is at most one read's */
	if (session->header_bytes <= HTTP1_HEADER_BYTES_MAX)
		return true;
	http1_refuse(session, 431, "431 Request Header Fields Too Large\n");
	return false;
}

static int on_url(http_parser *parser, const char *at, size_t size)
{
	struct http1_session *session = session_of(parser);

	if (size > HTTP1_URL_BYTES_MAX - session->url_size) {
		http1_refuse(session, 414, "414 URI Too Long\n");
		return 1;
	}
	memcpy(session->url + session->url_size, at, size);
	session->url_size += size;
	session->url[session->url_size] = 0;
	return !count_header_bytes(session, size);
}

/* Trailers, which follow a chunked body, are ignored, because the stored fields are complete. */
static bool is_trailer(const http_parser *parser)
{
	return parser->flags & F_TRAILING;
}

static int on_header_field(http_parser *parser, const char *at, size_t size)
{
	struct http1_session *session = session_of(parser);

	return !count_header_bytes(session, size) ||
	       (!is_trailer(parser) && !http1_fields_name(&session->fields, bytes_of(at, size)));
}

static int on_header_value(http_parser *parser, const char *at, size_t size)
{
	struct http1_session *session = session_of(parser);

	/* The parser lets a value begin with NUL, but NUL separates the stored fields. The answer
	 * is the one for a NUL that the parser finds itself. */
	if (memchr(at, 0, size)) {
		http1_refuse(session, 400, "400 Bad Request\n");
		return 1;
	}
	return !count_header_bytes(session, size) ||
	       (!is_trailer(parser) && !http1_fields_value(&session->fields, bytes_of(at, size)));
}

/* Whether the handler reads the body. */
static bool keeps_body(const struct http1_session *session)
{
	const struct server_config *server = session->config.server;
	enum http_method method = (enum http_method)session->parser.method;

	return server && server->http_keeps_body &&
	       server->http_keeps_body(http_method_str(method),
				       http1_find_path(session->url, session->url_size, method));
}

static size_t body_max(const struct http1_session *session)
{
	return session->keeps_body ? http_body_max(session->config.server, true)
				   : HTTP_BODY_BYTES_MAX;
}

/* What is wrong with the headers, with its status; NULL: nothing. */
static const char *find_mistake(const struct http1_session *session, int *ret_status)
{
	const http_parser *parser = &session->parser;
	const char *type = http1_field(&session->fields, "content-type", NULL);
	const char *expect = http1_field(&session->fields, "expect", NULL);
	unsigned hosts;

	http1_field(&session->fields, "host", &hosts);
	*ret_status = 400;
	if (parser->http_major != 1)
		return *ret_status = 505, "505 HTTP Version Not Supported\n";
	if (hosts > 1)
		return "400 Bad Request: too many Host headers\n";
	if (!hosts && parser->http_minor >= 1)
		return "400 Bad Request: missing required Host header\n";
	if (type && !strncasecmp(type, "application/grpc", 16))
		return *ret_status = 505, "gRPC requires HTTP/2\n";
	if (expect && strcasecmp(expect, "100-continue") != 0)
		return *ret_status = 417, "417 Expectation Failed\n";
	if (parser->content_length != ULLONG_MAX && parser->content_length > body_max(session))
		return *ret_status = 413, "413 Request Entity Too Large\n";
	return NULL;
}

static int on_headers_complete(http_parser *parser)
{
	struct http1_session *session = session_of(parser);
	bool has_body = (parser->content_length != ULLONG_MAX && parser->content_length) ||
			(parser->flags & F_CHUNKED);
	const char *mistake;
	int status;

	if (!http1_fields_end(&session->fields))
		return 1;
	session->keeps_body = keeps_body(session);
	parser->upgrade = 0; /* h2c and websockets are not for us; the plain request is answered */
	mistake = find_mistake(session, &status);
	if (mistake) {
		http1_refuse(session, status, mistake);
		return 1;
	}
	if (!has_body || !http1_field(&session->fields, "expect", NULL))
		return 0;
	if (session->keeps_body)
		return !buffer_append(&session->output,
				      BYTES_LITERAL("HTTP/1.1 100 Continue\r\n\r\n"));
	/* Who does not need the body spares the client sending it, with the final answer. */
	session->is_last = true;
	return http1_answer_request(session) ? 1 : 0;
}

static int on_body(http_parser *parser, const char *at, size_t size)
{
	struct http1_session *session = session_of(parser);

	session->body_bytes += size;
	if (session->is_last)
		return 0;
	if (session->body_bytes > body_max(session))
		http1_refuse(session, 413, "413 Request Entity Too Large\n");
	else if (session->keeps_body && !http1_body_append(&session->body, bytes_of(at, size)))
		http1_refuse(session, 429, "429 Too Many Requests\n");
	return session->is_last;
}

static int on_message_complete(http_parser *parser)
{
	struct http1_session *session = session_of(parser);
	size_t unsent;

	session->in_request = false;
	if (!session->is_last && http1_answer_request(session))
		return 1;
	unsent = session->output.size - session->output_sent;
	if (session->is_last || session->later || unsent >= HTTP1_UNSENT_BYTES_MAX)
		http_parser_pause(parser, 1);
	return 0;
}

static const http_parser_settings settings = {
	.on_message_begin = on_message_begin,
	.on_url = on_url,
	.on_header_field = on_header_field,
	.on_header_value = on_header_value,
	.on_headers_complete = on_headers_complete,
	.on_body = on_body,
	.on_message_complete = on_message_complete,
};

/* --- the session ------------------------------------------------------------------------------ */

enum err http1_session_new(const struct http1_config *config, struct http1_session **ret_session)
{
	struct http1_session *session = calloc(1, sizeof(*session));

	if (!session)
		return fault(ERR_NOMEM, "no memory for an HTTP/1.1 session");
	session->config = *config;
	session->output = BUFFER_INIT(SIZE_MAX / 4); /* bounded by HTTP1_UNSENT_BYTES_MAX + one */
	session->stash = BUFFER_INIT(HTTP1_STASH_BYTES_MAX);
	session->fields.text = BUFFER_INIT(2 * HTTP1_HEADER_BYTES_MAX); /* with ends */
	session->body.bytes = BUFFER_INIT(SIZE_MAX / 4);		/* bounded by body_max() */
	session->body.memory = config->server ? config->server->memory : NULL;
	http_parser_init(&session->parser, HTTP_REQUEST);
	session->parser.data = session;
	*ret_session = session;
	return ERR_OK;
}

void http1_session_free(struct http1_session *session)
{
	struct http_later *later;

	if (!session)
		return;
	later = session->later;
	buffer_fini(&session->output);
	buffer_fini(&session->stash);
	buffer_fini(&session->fields.text);
	http1_body_fini(&session->body);
	net_memory_give(session->body.memory, session->output_counted);
	free(session);
	if (!later)
		return;
	later->asker = NULL;
	if (later->on_gone)
		later->on_gone(later);
}

bool http1_is_full(const struct http1_session *session)
{
	/* Who wants to know when the client goes has its port read. */
	bool is_paused = HTTP_PARSER_ERRNO(&session->parser) == HPE_PAUSED &&
			 !(session->later && session->later->on_gone);

	return is_paused || session->stash.size;
}

bool http1_is_waiting(const struct http1_session *session)
{
	return session->later && session->later->on_gone &&
	       session->output.size == session->output_sent;
}

bool http1_owes_answer(const struct http1_session *session)
{
	return session->later && !session->later->is_stream;
}

bool http1_is_idle(const struct http1_session *session)
{
	return !session->in_request && !session->later &&
	       session->output.size == session->output_sent && !session->stash.size;
}

bool http1_is_done(const struct http1_session *session)
{
	return !session->later && session->output.size == session->output_sent &&
	       (session->is_last || (session->is_draining && http1_is_idle(session)));
}

uint64_t http1_request_count(const struct http1_session *session)
{
	return session->request_count;
}

void http1_drain(struct http1_session *session)
{
	session->is_draining = true;
	session->is_broken |= session->later && session->later->is_stream;
}

/* Parses until the input, the room for answers or the sense of the bytes ends. */
static enum err parse(struct http1_session *session, struct bytes input, size_t *ret_taken)
{
	size_t taken = http_parser_execute(&session->parser, &settings, (const char *)input.data,
					   input.size);
	enum http_errno problem = HTTP_PARSER_ERRNO(&session->parser);

	*ret_taken = taken;
	if (problem == HPE_OK || problem == HPE_PAUSED || session->is_last)
		return ERR_OK;
	*ret_taken = input.size;
	if (problem == HPE_HEADER_OVERFLOW)
		return http1_refuse(session, 431, "431 Request Header Fields Too Large\n");
	if (problem >= HPE_CB_message_begin && problem <= HPE_CB_chunk_complete)
		return ERR_NOMEM; /* logged where it arose */
	return http1_refuse(session, 400, "400 Bad Request\n");
}

enum err http1_receive(struct http1_session *session, struct bytes input)
{
	size_t taken = 0;
	enum err e;

	if (session->is_last || !input.size)
		return ERR_OK;
	if (!session->later && !http1_is_full(session)) {
		e = parse(session, input, &taken);
		if (e || session->is_last)
			return e;
	}
	if (!buffer_append(&session->stash, bytes_of(input.data + taken, input.size - taken)))
		return ERR_MALFORMED;
	return ERR_OK;
}

/* All answers were pulled: look at the requests that waited. */
static enum err resume(struct http1_session *session)
{
	struct bytes waiting = buffer_bytes(&session->stash);
	bool is_taken = session->is_open && session->output.size;
	size_t taken = 0;
	uint8_t *begin;
	enum err e;

	session->output.size = session->output_sent = 0;
	net_memory_give(session->body.memory, session->output_counted);
	session->output_counted = 0;
	if (session->output.capacity > PULL_BYTES_MAX)
		buffer_fini(&session->output); /* an idle connection keeps little */
	session->request_count += is_taken;
	if (is_taken && session->later->on_taken)
		session->later->on_taken(session->later);
	if (session->later || session->is_last || !http1_is_full(session))
		return ERR_OK;
	http_parser_pause(&session->parser, 0);
	if (!waiting.size)
		return ERR_OK; /* no input would mean the end of it to the parser */
	e = parse(session, waiting, &taken);
	if (e || session->is_last || taken >= waiting.size) {
		session->stash.size = 0;
		return e;
	}
	begin = session->stash.data + BUFFER_HEADROOM;
	memmove(begin, begin + taken, session->stash.size - taken);
	session->stash.size -= taken;
	return ERR_OK;
}

enum err http1_pull(struct http1_session *session, struct bytes *ret_output)
{
	struct bytes waiting = buffer_bytes(&session->output);
	size_t size;

	if (session->is_broken)
		return ERR_STOPPED;
	if (session->output_sent == waiting.size) {
		enum err e = resume(session);

		if (e)
			return e;
		waiting = buffer_bytes(&session->output);
	}
	size = waiting.size - session->output_sent;
	size = size < PULL_BYTES_MAX ? size : PULL_BYTES_MAX;
	*ret_output = bytes_of(waiting.data + session->output_sent, size);
	session->output_sent += size;
	return ERR_OK;
}
