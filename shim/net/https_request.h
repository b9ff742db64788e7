/* SPDX-License-Identifier: Apache-2.0 */
/* https_request.h - one blocking HTTPS request with a client certificate.
 *
 * The server's certificate must be issued by the given CA.  Its names are not checked.
 * Threads: any.  The caller ignores SIGPIPE. */
#ifndef SHIM_NET_HTTPS_REQUEST_H
#define SHIM_NET_HTTPS_REQUEST_H

#include "shim/base/buffer.h"

struct https_client {
	const char *address; /* HOST:PORT */
	const char *ca_file;
	const char *cert_file;
	const char *key_file;
	int wait_ms; /* for the connection, and for each read or write */
	/* If set, runs after the files are loaded and before any data is exchanged. */
	void (*before_handshake)(void);
	const char *method;	/* or NULL; PATCH is a server-side apply of Kubernetes */
	const char *user_agent; /* NULL: "kedge" */
};

/* The default method is POST, or GET if `json` is empty.  Returns the HTTP status, or 0 and a
 * static text with the cause.  `response` gets the headers and the body, as far as they fit. */
int https_request(const struct https_client *client, const char *target, struct bytes json,
		  struct buffer *response, const char **ret_why);
struct bytes https_response_body(const struct buffer *response);

#endif
