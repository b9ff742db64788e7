/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/rpc/gateway.h"

#include "shim/rpc/gateway_call.h"

#define PREFIX "/v3/"
#define PREFIX_OLD "/v3beta/"

/* --- paths ------------------------------------------------------------------------------------ */

/* Returns the path without its prefix, or NULL if it is not a gateway path. */
static const char *own_path(const char *path)
{
	if (!strncmp(path, PREFIX, strlen(PREFIX)))
		return path + strlen(PREFIX);
	return strncmp(path, PREFIX_OLD, strlen(PREFIX_OLD)) ? NULL : path + strlen(PREFIX_OLD);
}

bool gateway_is_path(const char *path)
{
	return own_path(path);
}

/* The body of a percent-encoded path is not kept.  A path with extra leading slashes is redirected,
 * but its body is read, so that the client can finish sending and receive the redirect. */
bool gateway_keeps_body(const char *method, const char *path)
{
	while (path[0] == '/' && path[1] == '/')
		path++;
	return !strcmp(method, "POST") && gateway_is_path(path);
}

static const struct gateway_path *find_path(const char *path)
{
	const char *own = own_path(path);

	for (size_t i = 0; i < gateway_path_count; i++)
		if (!strcmp(gateway_paths[i].path, own))
			return &gateway_paths[i];
	return NULL;
}

void gateway_serve(const struct gateway *gateway, const char *path,
		   const struct http_request *request, struct http_reply *reply)
{
	const struct gateway_path *found = find_path(path);
	const struct method *method =
		found ? server_method(gateway->server, found->service, found->method) : NULL;

	if (!method)
		gateway_refuse(reply, STATUS_NOT_FOUND, BYTES_LITERAL("Not Found"));
	else if (strcmp(request->method, "POST") != 0)
		gateway_refuse(reply, STATUS_UNIMPLEMENTED, BYTES_LITERAL("Method Not Allowed"));
	else
		gateway_call(gateway, found, method, request, reply);
}
