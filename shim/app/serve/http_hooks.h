/* SPDX-License-Identifier: Apache-2.0 */
/* http_hooks.h - what /health, /readyz, /metrics and their like ask of the program.
 *
 * An answer that tells whether writes would be answered comes after the writer came by, or
 * REQUEST_TIMEOUT_MS later: a disk that hangs looks as sick as it is, though reads go on.
 * A member of a pair that has no leader says so at once.
 * Threads: the net loop. */
#ifndef SHIM_APP_SERVE_HTTP_HOOKS_H
#define SHIM_APP_SERVE_HTTP_HOOKS_H

#include "shim/net/http.h"

/* A http_handler_fn; the context is that of the handlers, the program's rpc_server. */
void http_hooks_serve(void *context, const struct http_request *request,
		      struct http_reply *ret_reply);

#endif
