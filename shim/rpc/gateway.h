/* SPDX-License-Identifier: Apache-2.0 */
/* gateway.h - etcd's JSON API for clients without gRPC, such as POST /v3/kv/range.
 *
 * The paths come from the google.api.http options in rpc.proto, and the error texts and statuses
 * are those of grpc-gateway.  api/json.h describes the messages.  A request goes through the method
 * table like any other.  A stream sends each response as a line {"result":...}, and takes its
 * requests from the body, which is read completely first.
 *
 * Ownership: the server and the loop outlive all calls.  Everything else is copied.
 * Threads: the loop.
 * Limits: http_body_max() for a body, and JSON_ANSWER_BYTES_MAX for a response. */
#ifndef SHIM_RPC_GATEWAY_H
#define SHIM_RPC_GATEWAY_H

#include "shim/base/limits.h"
#include "shim/net/server.h"

#define JSON_ANSWER_BYTES_MAX (32 * MIB) /* of protobuf, which is converted in one piece */

struct gateway {
	struct loop *loop;
	const struct server_config *server; /* provides the method table */
};

bool gateway_is_path(const char *path);
/* For server_config.http_keeps_body. */
bool gateway_keeps_body(const char *method, const char *path);

/* The caller has already set the reply's CORS fields.  The response may be sent asynchronously. */
void gateway_serve(const struct gateway *gateway, const char *path,
		   const struct http_request *request, struct http_reply *reply);

#endif
