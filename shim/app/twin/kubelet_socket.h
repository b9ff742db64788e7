/* SPDX-License-Identifier: Apache-2.0 */
/* kubelet_socket.h - the Unix socket to which the twin's API server sends its `cluster` egress.
 *
 * Its name is abstract, because the twin's directory may be read-only or have a long path.
 * It accepts only processes of the same user.
 * Ownership: kubelet_socket_start() .. kubelet_socket_stop(); the route must outlive the socket.
 * Threads: the main thread calls these functions.  One thread accepts connections, and starts a
 * thread for each.  Errors: an exit status; the message goes to stderr. */
#ifndef SHIM_APP_TWIN_KUBELET_SOCKET_H
#define SHIM_APP_TWIN_KUBELET_SOCKET_H

#include "shim/app/twin/apiserver_files.h"
#include "shim/app/twin/kubelet_connection.h"

struct kubelet_socket;

int kubelet_socket_start(const struct kubelet_route *route, const struct apiserver_files *files,
			 struct kubelet_socket **ret_socket);
/* Returns the name in Go's notation, which begins with @. */
const char *kubelet_socket_name(const struct kubelet_socket *kubelet);
/* Ends all connections, and frees the socket. */
void kubelet_socket_stop(struct kubelet_socket *kubelet);

#endif
