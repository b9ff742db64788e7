/* SPDX-License-Identifier: Apache-2.0 */
/* command_route.h - converts a fleet command to a request of the API commands.kedge.dev, and back.
 *
 * The Placement is the resource's name, the command is a subresource, and flags are parameters.
 * The API server has authorized a request by its method and path, so the parser refuses everything
 * that the API server might have understood differently.  Pure; any thread. */
#ifndef SYNC_FLEET_SERVICE_COMMAND_ROUTE_H
#define SYNC_FLEET_SERVICE_COMMAND_ROUTE_H

#include "shim/app/cli/invocation.h"
#include "shim/base/buffer.h"
#include "shim/net/query.h"

#include <jansson.h>

#define COMMAND_GROUP "commands.kedge.dev"
#define COMMAND_VERSION "v1alpha1"
#define COMMAND_ROOT "/apis/" COMMAND_GROUP "/" COMMAND_VERSION
#define COMMAND_REFUSED "Refused" /* the reason in the Status of a command that has failed */
#define COMMAND_TARGET_BYTES 2048

/* It must not move, because `call` points into it. */
struct command_request {
	struct invocation call;
	char path[PARAMETER_BYTES];
	char value[PARAMETER_BYTES];
};

bool command_route_parse(bool is_post, struct bytes target, struct command_request *request);
/* Returns false if a name cannot be part of a request. */
bool command_route_format(const struct invocation *call, char target[COMMAND_TARGET_BYTES],
			  bool *ret_is_post);
/* Returns the APIResourceList, which the caller releases. */
json_t *command_route_discovery(void);

#endif
