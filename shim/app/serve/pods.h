/* SPDX-License-Identifier: Apache-2.0 */
/* pods.h - pod access in `kedge serve`: the options of a site, and the socket of a hub.
 *
 * Threads: that of serve.c. */
#ifndef SHIM_APP_SERVE_PODS_H
#define SHIM_APP_SERVE_PODS_H

#include "shim/app/runtime/program.h"

/* Passes the options of a valid configuration to sync, at the start and on a reload. */
enum err pods_configure(struct program *program, const struct config *config);
/* Opens program->pod_socket.  A failure is only logged, because a hub works without it. */
void pods_listen(struct program *program, const char *control_path);

#endif
