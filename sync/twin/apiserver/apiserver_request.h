/* SPDX-License-Identifier: Apache-2.0 */
/* apiserver_request.h - one HTTP request to the local API server, as its administrator.
 *
 * Threads: any.  The call blocks, and fails if the server is silent for a few seconds. */
#ifndef SYNC_TWIN_APISERVER_APISERVER_REQUEST_H
#define SYNC_TWIN_APISERVER_APISERVER_REQUEST_H

#include "shim/net/https_request.h"
#include "sync/twin/apiserver/apiserver_port.h"

struct apiserver_call {
	const char *method; /* PATCH is a server-side apply */
	const char *target;
	struct bytes body;
};

/* Returns the HTTP status, or 0 if there is no response.  `response` gets the headers and the
 * body, as far as they fit. */
int apiserver_request(const struct apiserver_port *port, const struct apiserver_files *files,
		      const struct apiserver_call *call, struct buffer *response);

#endif
