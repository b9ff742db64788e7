/* SPDX-License-Identifier: Apache-2.0 */
/* egress_socket.h - the Unix socket to which an API server sends its `cluster` egress.
 *
 * Its name is abstract, because the server's directory may be read-only or have a long path.
 * It accepts only processes of the same user.
 * Ownership: egress_socket_start() .. egress_socket_stop(); the service must outlive the socket.
 * Threads: the main thread calls these functions.  One thread accepts connections, and starts a
 * thread for each.  Errors: an exit status; the message goes to stderr. */
#ifndef SYNC_TWIN_APISERVER_EGRESS_SOCKET_H
#define SYNC_TWIN_APISERVER_EGRESS_SOCKET_H

#include "sync/twin/apiserver/apiserver_files.h"
#include "sync/twin/apiserver/egress_connection.h"

struct egress_socket;

int egress_socket_start(const struct egress_service *service, const struct apiserver_files *files,
			struct egress_socket **ret_socket);
/* Returns the name in Go's notation, which begins with @. */
const char *egress_socket_name(const struct egress_socket *egress);
/* Ends all connections, and frees the socket. */
void egress_socket_stop(struct egress_socket *egress);

#endif
