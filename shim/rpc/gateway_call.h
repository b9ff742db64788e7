/* SPDX-License-Identifier: Apache-2.0 */
/* gateway_call.h - runs one JSON request and sends its response.
 *
 * The body is converted to protobuf and runs as a call without a connection.  The result is
 * converted to one JSON response, or to one line for each message of a stream.  The call is
 * canceled when the client disconnects or its grpc-timeout expires. */
#ifndef SHIM_RPC_GATEWAY_CALL_H
#define SHIM_RPC_GATEWAY_CALL_H

#include "shim/rpc/gateway.h"
#include "shim/rpc/gateway_paths.h"

void gateway_refuse(struct http_reply *reply, enum status status, struct bytes text);

/* The response may be sent asynchronously. */
void gateway_call(const struct gateway *gateway, const struct gateway_path *path,
		  const struct method *method, const struct http_request *request,
		  struct http_reply *reply);

#endif
