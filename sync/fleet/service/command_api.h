/* SPDX-License-Identifier: Apache-2.0 */
/* command_api.h - answers the requests for commands.kedge.dev that the fleet API server has
 * authenticated and authorized.
 *
 * Queries and changes have separate queues, each of which executes one command at a time on its own
 * connection to the store.  They share nothing with the running controller.
 * Ownership: command_api_open() .. command_api_close(); the egress socket must stop in between.
 * Threads: one for each request.  Errors: an exit status; the message goes to stderr. */
#ifndef SYNC_FLEET_SERVICE_COMMAND_API_H
#define SYNC_FLEET_SERVICE_COMMAND_API_H

#include "sync/etcd/client.h"
#include "sync/twin/apiserver/egress_connection.h"

#define COMMAND_API_PORT 1 /* only a name in CONNECT requests; nothing listens on it */

/* The service must be closed even after a failure. */
int command_api_open(const struct etcd_access *access, struct egress_service *service);
void command_api_close(struct egress_service *service);

#endif
