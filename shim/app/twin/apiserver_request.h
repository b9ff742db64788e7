/* SPDX-License-Identifier: Apache-2.0 */
/* apiserver_request.h - one HTTP request to the local API server, as its administrator.
 *
 * Threads: any.  The call blocks, and fails if the server is silent for a few seconds. */
#ifndef SHIM_APP_TWIN_APISERVER_REQUEST_H
#define SHIM_APP_TWIN_APISERVER_REQUEST_H

#include "shim/app/twin/apiserver_port.h"
#include "shim/net/https_request.h"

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
