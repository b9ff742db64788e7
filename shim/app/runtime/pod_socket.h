/* SPDX-License-Identifier: Apache-2.0 */
/* pod_socket.h - the socket through which `kedge twin` opens pod access sessions at a hub.
 *
 * It is a second instance of control.h that accepts only this request, so its clients get none of
 * the control socket's other powers:
 *
 *   pod-access  site=S  verb=V  namespace=N  pod=P  container=C  query=Q  headers=H
 *
 * sync/twin/access/hub_session.h describes the answer.  Threads: any. */
#ifndef SHIM_APP_RUNTIME_POD_SOCKET_H
#define SHIM_APP_RUNTIME_POD_SOCKET_H

#include "sync/twin/access/hub_session.h"

#include <limits.h>

#define POD_SOCKET_LINE_BYTES ACCESS_LINE_BYTES

/* The socket is beside the control socket.  That of the packaged service is in /run/kedge, because
 * kedge-twin@.service may not enter the data directory. */
void pod_socket_path(const char *control_path, char ret_path[PATH_MAX]);
/* Sends the request, and returns a blocking socket without waiting for the answer, or -1.  Headers
 * that a site would not pass on are left out. */
int pod_socket_connect(const char *path, const char *site, const struct access_request *request,
		       char problem[PROBLEM_BYTES]);
/* For the hub.  The results point into the words. */
bool pod_socket_parse(char *const *words, int word_count, const char **ret_site,
		      struct access_request *ret_request);

#endif
