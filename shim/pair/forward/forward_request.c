/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/forward/forward_request.h"

#include "shim/net/server.h"

/* protobuf-c takes non-const pointers to data that it does not change. */
static char *text(const char *of)
{
	return (char *)(uintptr_t)(of ? of : "");
}

Kedge__Forward__Request forward_request_encode(const struct lead_request *pending_request)
{
	Kedge__Forward__Request request = KEDGE__FORWARD__REQUEST__INIT;

	request.service = text(pending_request->method->service);
	request.method = text(pending_request->method->name);
	request.message.len = pending_request->message.size;
	request.message.data = (uint8_t *)(uintptr_t)pending_request->message.data;
	request.address = text(pending_request->peer.address);
	request.common_name = text(pending_request->peer.common_name);
	request.token = text(pending_request->peer.token);
	request.by_gateway = pending_request->peer.by_gateway;
	request.has_certificate = pending_request->peer.common_name != NULL;
	return request;
}

/* Streaming calls are not forwarded: each member serves its own. */
static const struct method *find_method(const struct server_config *server,
					const Kedge__Forward__Request *request)
{
	const struct method *method = server_method(server, request->service, request->method);

	return method && !method->on_open && method->kind != METHOD_SERVER_STREAM ? method : NULL;
}

struct call_relay forward_request_decode(const struct server_config *server,
					 const Kedge__Forward__Request *request)
{
	return (struct call_relay){
		.method = find_method(server, request),
		.message = bytes_of(request->message.data, request->message.len),
		.peer = {.address = request->address,
			 .common_name = *request->common_name || request->has_certificate
						? request->common_name
						: NULL,
			 .token = *request->token ? request->token : NULL,
			 .by_gateway = request->by_gateway},
	};
}
