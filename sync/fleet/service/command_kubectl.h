/* SPDX-License-Identifier: Apache-2.0 */
/* command_kubectl.h - sends a fleet command to the fleet API server by running kubectl.
 *
 * kubectl inherits standard input, and its messages are passed on, so login plugins can prompt.
 * A change is sent again only if the server has certainly not executed it.
 * Threads: the main thread. */
#ifndef SYNC_FLEET_SERVICE_COMMAND_KUBECTL_H
#define SYNC_FLEET_SERVICE_COMMAND_KUBECTL_H

#include "sync/fleet/service/command_execute.h"

/* If outage_ms is positive, the command is a query that has been answered before.  It is then
 * repeated for that long if the server does not answer. */
struct command_result command_kubectl(const struct invocation *call, int64_t outage_ms);

#endif
