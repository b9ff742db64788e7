/* SPDX-License-Identifier: Apache-2.0 */
/* site_requests.h - confines the HTTP/1.1 requests of one connection to the twin of one site.
 *
 * A path that does not begin with the site's proxy gets that prefix.  To find the next request,
 * only Content-Length is used.  A request of unknown length, such as a session, asks the API server
 * to close the connection after it.  A head that the API server might read differently is replaced
 * by one that it refuses.
 * Ownership: site_requests_init() .. site_requests_fini().  No side effects; any thread. */
#ifndef SYNC_FLEET_SERVICE_SITE_REQUESTS_H
#define SYNC_FLEET_SERVICE_SITE_REQUESTS_H

#include "sync/fleet/service/twin_route.h"

#define SITE_HEAD_BYTES_MAX (64 * KIB) /* A token can list hundreds of groups. */
#define SITE_MALFORMED "malformed\r\n\r\n"

struct site_requests {
	char prefix[sizeof(TWIN_SITES TWIN_PROXY) + TWIN_NAME_BYTES];
	struct buffer head;  /* the part that has arrived */
	uint64_t body_bytes; /* that are still to come */
	bool is_refused;     /* all further input is discarded */
};

/* Returns false unless the TLS server name is that of a site. */
bool site_requests_init(struct site_requests *requests, const char *server_name);
void site_requests_fini(struct site_requests *requests);
/* Takes the client's next bytes, and appends those for the API server.  False: `out` is full. */
bool site_requests_rewrite(struct site_requests *requests, struct bytes input, struct buffer *out);

#endif
