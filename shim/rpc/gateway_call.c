/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/rpc/gateway_call.h"

#include "api/json.h"
#include "shim/base/list.h"
#include "shim/rpc/access.h"
#include "shim/rpc/wait_queue.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#define TIMEOUT_MS_MAX (1000ull * 3600 * 24 * 365) /* longer timeouts mean none */

static const char json_type[] = "application/json";
static const char deadline_text[] = "context deadline exceeded";

#define HEADER_GRPC                                                                                \
	{                                                                                          \
		"grpc-metadata-content-type", "application/grpc"                                   \
	}
static const struct http_header grpc_only[] = {HEADER_GRPC, {0}};
static const struct http_header cors_and_grpc[] = {HEADERS_CORS, HEADER_GRPC, {0}};

#define HEADER_CHALLENGE                                                                           \
	{                                                                                          \
		"www-authenticate", "etcdserver: invalid auth token"                               \
	}
static const struct http_header challenge_only[] = {HEADER_CHALLENGE, {0}};
static const struct http_header cors_and_challenge[] = {HEADERS_CORS, HEADER_CHALLENGE, {0}};

/* A request in progress. */
struct gateway_request {
	struct call_relay relay;
	struct http_later later;
	struct http_reply reply;
	const struct gateway_path *path;
	struct loop_timer timeout; /* grpc-timeout */
	struct buffer body;	   /* the JSON requests of a stream */
	size_t body_taken;	   /* how much of the body is consumed */
	bool is_answered;
	bool is_async; /* the response is asynchronous, and is sent through `later` */
	bool is_begun; /* the stream has sent a response */
	char origin[];
};

/* --- responses -------------------------------------------------------------------------------- */

static int http_status(enum status status)
{
	static const short of[] = {
		[STATUS_OK] = 200,
		[STATUS_CANCELLED] = 499,
		[STATUS_INVALID_ARGUMENT] = 400,
		[STATUS_DEADLINE_EXCEEDED] = 504,
		[STATUS_NOT_FOUND] = 404,
		[STATUS_ALREADY_EXISTS] = 409,
		[STATUS_PERMISSION_DENIED] = 403,
		[STATUS_RESOURCE_EXHAUSTED] = 429,
		[STATUS_FAILED_PRECONDITION] = 400,
		[STATUS_ABORTED] = 409,
		[STATUS_OUT_OF_RANGE] = 400,
		[STATUS_UNIMPLEMENTED] = 501,
		[STATUS_UNAVAILABLE] = 503,
		[STATUS_UNAUTHENTICATED] = 401,
	};
	size_t at = (size_t)status;

	return at < sizeof(of) / sizeof(of[0]) && of[at] ? of[at] : 500;
}

static bool write_refusal(enum status status, struct bytes text, struct buffer *out)
{
	return buffer_append_format(out, "{\"code\":%d,\"message\":", (int)status) &&
	       json_write_string(text, out) && buffer_append(out, BYTES_LITERAL("}"));
}

void gateway_refuse(struct http_reply *reply, enum status status, struct bytes text)
{
	reply->status = http_status(status);
	reply->content_type = json_type;
	reply->body.size = 0;
	if (status == STATUS_UNAUTHENTICATED)
		reply->headers = reply->allow_origin ? cors_and_challenge : challenge_only;
	if (write_refusal(status, text, &reply->body))
		return;
	reply->status = 503;
	reply->body.size = 0;
}

static void refuse(struct http_reply *reply, enum err e)
{
	gateway_refuse(reply, err_status(e), bytes_of_string(err_text(e)));
}

/* Sets the status and headers of a successful response. */
static void set_success(struct http_reply *reply)
{
	reply->status = 200;
	reply->content_type = json_type;
	reply->headers = reply->allow_origin ? cors_and_grpc : grpc_only;
}

static void finish(struct gateway_request *pending)
{
	loop_timer_stop(&pending->timeout);
	buffer_fini(&pending->body);
	free(pending);
}

static void on_answer(struct call_relay *relay, enum status status, const char *text,
		      struct buffer *message)
{
	struct gateway_request *pending = container_of(relay, struct gateway_request, relay);
	struct http_reply *reply = &pending->reply;

	pending->is_answered = true;
	if (status != STATUS_OK) {
		gateway_refuse(reply, status, bytes_of_string(text));
	} else {
		set_success(reply);
		/* Not a rejection, because a write is committed by now. */
		if (!json_write(pending->path->response, buffer_bytes(message), &reply->body))
			refuse(reply, ERR_TIMEOUT);
	}
	if (!pending->is_async)
		return;
	http_answer(&pending->later, reply);
	finish(pending);
}

/* --- streams ---------------------------------------------------------------------------------- */

static void on_message(struct call_relay *relay, struct buffer *message)
{
	struct gateway_request *pending = container_of(relay, struct gateway_request, relay);
	struct buffer line = BUFFER_INIT(INT32_MAX);

	if (!buffer_append(&line, BYTES_LITERAL("{\"result\":")) ||
	    !json_write(pending->path->response, buffer_bytes(message), &line) ||
	    !buffer_append(&line, BYTES_LITERAL("}\n"))) {
		buffer_fini(&line);
		call_relay_cancel(relay, err_status(ERR_NOMEM), err_text(ERR_NOMEM));
		return;
	}
	if (pending->is_begun) {
		http_go_on(&pending->later, &line, false);
		return;
	}
	pending->is_begun = true;
	set_success(&pending->reply);
	pending->reply.is_open = true;
	pending->reply.body = line;
	http_answer(&pending->later, &pending->reply);
}

/* Sends an error as the last line.  If the stream has sent nothing yet, the error also sets the
 * HTTP status. */
static void on_end(struct call_relay *relay, enum status status, const char *text,
		   struct buffer *message)
{
	struct gateway_request *pending = container_of(relay, struct gateway_request, relay);
	struct buffer line = BUFFER_INIT(INT32_MAX);

	(void)message;
	if (status != STATUS_OK && (!buffer_append(&line, BYTES_LITERAL("{\"error\":")) ||
				    !write_refusal(status, bytes_of_string(text), &line) ||
				    !buffer_append(&line, BYTES_LITERAL("}\n"))))
		line.size = 0;
	pending->is_answered = true;
	if (pending->is_begun) {
		http_go_on(&pending->later, &line, true);
	} else {
		pending->reply.status = http_status(status);
		pending->reply.content_type = status == STATUS_OK ? NULL : json_type;
		pending->reply.body = line;
		if (!pending->is_async)
			return;
		http_answer(&pending->later, &pending->reply);
	}
	finish(pending);
}

/* As in etcd, an invalid message ends the stream of requests. */
static bool next_message(struct call_relay *relay, struct buffer *message)
{
	struct gateway_request *pending = container_of(relay, struct gateway_request, relay);
	struct bytes body = buffer_bytes(&pending->body);
	struct bytes left =
		bytes_of(body.data + pending->body_taken, body.size - pending->body_taken);
	struct buffer problem = BUFFER_INIT(INT32_MAX);
	struct bytes value;
	bool is_there = !json_scan(left, &value, &problem) && value.size &&
			!json_read(pending->path->request, value, message, &problem);

	buffer_fini(&problem);
	if (is_there)
		pending->body_taken = (size_t)(value.data + value.size - body.data);
	else
		buffer_fini(&pending->body);
	return is_there;
}

/* --- events of the client --------------------------------------------------------------------- */

static void on_gone(struct http_later *later)
{
	struct gateway_request *pending = container_of(later, struct gateway_request, later);

	call_relay_cancel(&pending->relay, STATUS_CANCELLED, "context canceled");
}

static void on_taken(struct http_later *later)
{
	struct gateway_request *pending = container_of(later, struct gateway_request, later);

	call_relay_taken(&pending->relay);
}

static void on_timeout(struct loop_timer *timer)
{
	struct gateway_request *pending = container_of(timer, struct gateway_request, timeout);

	call_relay_cancel(&pending->relay, STATUS_DEADLINE_EXCEEDED, deadline_text);
}

/* --- requests --------------------------------------------------------------------------------- */

/* Copies the request's origin, because the reply's CORS header outlives the request. */
static struct gateway_request *pending_new(const struct http_request *request,
					   const struct http_reply *reply)
{
	struct gateway_request *pending = malloc(sizeof(*pending) + strlen(request->origin) + 1);

	if (!pending)
		return NULL;
	*pending = (struct gateway_request){
		.reply = *reply,
		.later = {.on_gone = on_gone, .on_taken = on_taken},
		.timeout = {.fn = on_timeout},
		.body = BUFFER_INIT(INT32_MAX),
	};
	pending->reply.body = BUFFER_INIT(INT32_MAX);
	memcpy(pending->origin, request->origin, strlen(request->origin) + 1);
	if (reply->allow_origin == request->origin)
		pending->reply.allow_origin = pending->origin;
	return pending;
}

/* Starts the call, which may be answered before this function returns. */
static enum err start_call(const struct gateway *gateway, struct gateway_request *pending,
			   uint64_t timeout_ms, struct http_reply *reply)
{
	enum err e = call_relay(gateway->loop, gateway->server, &pending->relay);

	if (!e && !pending->is_answered) {
		if (timeout_ms < TIMEOUT_MS_MAX)
			loop_timer_start(gateway->loop, &pending->timeout, timeout_ms, 0);
		pending->is_async = true;
		reply->later = &pending->later;
		return ERR_OK;
	}
	if (!e) {
		if (pending->reply.allow_origin == pending->origin)
			pending->reply.allow_origin = reply->allow_origin;
		buffer_fini(&reply->body);
		*reply = pending->reply;
	}
	finish(pending);
	return e;
}

/* Finds the token in the headers that etcd's gateway passes on. */
static const char *find_token(const struct http_request *request)
{
	static const char *const names[] = {"grpc-metadata-token", "authorization",
					    "grpc-metadata-authorization"};
	const char *token = NULL;

	for (size_t i = 0; request->header && !token && i < sizeof(names) / sizeof(*names); i++)
		token = request->header(request, names[i]);
	return token ? call_bare_token(token) : NULL;
}

static void prepare(struct gateway_request *pending, const struct gateway_path *path,
		    const struct method *method, const struct http_request *request,
		    struct bytes message)
{
	pending->path = path;
	pending->relay = (struct call_relay){
		.method = method,
		.message = message,
		.peer = {.address = request->peer_address,
			 .common_name = request->common_name,
			 .certificate = request->certificate,
			 .token = find_token(request),
			 .by_gateway = true},
		.is_own = true,
		.answer_bytes_max = JSON_ANSWER_BYTES_MAX,
		.on_answer = on_answer,
	};
	/* Like a stream, Lock and Campaign end when an HTTP/1.1 client closes its side. Otherwise
	 * a client that has given up could still get the lock. */
	pending->later.is_stream = method->kind != METHOD_UNARY || method->on_end == wait_queue_end;
	if (method->kind == METHOD_UNARY)
		return;
	pending->relay.on_answer = on_end;
	pending->relay.on_message = on_message;
	if (method->kind == METHOD_BIDI_STREAM)
		pending->relay.next = next_message;
}

/* Returns NULL if there is not enough memory. */
static struct gateway_request *translate(const struct gateway_path *path,
					 const struct method *method,
					 const struct http_request *request, struct bytes message,
					 struct http_reply *reply)
{
	struct gateway_request *pending = pending_new(request, reply);

	if (!pending)
		return NULL;
	prepare(pending, path, method, request, message);
	if (pending->relay.next && !buffer_append(&pending->body, request->body)) {
		finish(pending);
		return NULL;
	}
	return pending;
}

/* Parses grpc-timeout as grpc-gateway does, which is less strict than gRPC.  Returns false if the
 * text is invalid. */
static bool parse_timeout(const char *text, uint64_t *ret_ms)
{
	static const char units[] = "HMSmun";
	static const double unit_ms[] = {3600e3, 60e3, 1e3, 1, 1e-3, 1e-6};
	size_t size = strlen(text);
	const char *unit = size > 1 ? strchr(units, text[size - 1]) : NULL;
	char *end;
	double ms;
	long long count;

	if (!unit || !strchr("+-0123456789", *text))
		return false;
	errno = 0;
	count = strtoll(text, &end, 10);
	if (errno || end != text + size - 1)
		return false;
	ms = count ? (double)count * unit_ms[unit - units] : TIMEOUT_MS_MAX; /* 0: no timeout */
	*ret_ms = ms < 0 ? 0 : ms < TIMEOUT_MS_MAX ? (uint64_t)ms : TIMEOUT_MS_MAX;
	return true;
}

/* On MALFORMED, `problem` has the message. */
static enum err read_timeout(const struct http_request *request, uint64_t *ret_ms,
			     struct buffer *problem)
{
	const char *text = request->header ? request->header(request, "grpc-timeout") : NULL;

	*ret_ms = TIMEOUT_MS_MAX;
	if (!text || !*text || parse_timeout(text, ret_ms))
		return ERR_OK;
	return buffer_append_format(problem, "invalid grpc-timeout: %s", text) ? ERR_MALFORMED
									       : ERR_NOMEM;
}

/* On MALFORMED, `problem` has the message. */
static enum err read_message(const struct http_request *request, const struct gateway_path *path,
			     struct buffer *message, struct buffer *problem)
{
	struct bytes value;
	enum err e = json_scan(request->body, &value, problem);

	return e ? e : json_read(path->request, value, message, problem);
}

/* Rejects an oversized message with gRPC's error. */
static bool is_too_large(size_t bytes, size_t bytes_max, struct http_reply *reply)
{
	char text[96];

	if (bytes <= bytes_max)
		return false;
	snprintf(text, sizeof(text), "grpc: received message larger than max (%zu vs. %zu)", bytes,
		 bytes_max);
	gateway_refuse(reply, STATUS_RESOURCE_EXHAUSTED, bytes_of_string(text));
	return true;
}

void gateway_call(const struct gateway *gateway, const struct gateway_path *path,
		  const struct method *method, const struct http_request *request,
		  struct http_reply *reply)
{
	struct buffer message = BUFFER_INIT(INT32_MAX);
	struct buffer problem = BUFFER_INIT(INT32_MAX);
	uint64_t timeout_ms;
	enum err e = read_timeout(request, &timeout_ms, &problem);
	bool is_refused = false;

	if (!e && method->kind != METHOD_BIDI_STREAM)
		e = read_message(request, path, &message, &problem);
	if (!e)
		is_refused = is_too_large(message.size, gateway->server->message_bytes_max, reply);
	if (!e && !is_refused && timeout_ms) {
		struct gateway_request *pending =
			translate(path, method, request, buffer_bytes(&message), reply);

		e = pending ? start_call(gateway, pending, timeout_ms, reply)
			    : fault(ERR_NOMEM, "a request in JSON");
	}
	if (!e && !is_refused && !timeout_ms)
		gateway_refuse(reply, STATUS_DEADLINE_EXCEEDED, bytes_of_string(deadline_text));
	else if (e == ERR_MALFORMED)
		gateway_refuse(reply, STATUS_INVALID_ARGUMENT, buffer_bytes(&problem));
	else if (e)
		refuse(reply, e);
	buffer_fini(&message);
	buffer_fini(&problem);
}
