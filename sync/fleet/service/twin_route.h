/* SPDX-License-Identifier: Apache-2.0 */
/* twin_route.h - converts a request of the API twins.kedge.dev to one for a twin's API server.
 *
 * The fleet API server has authorized the request by the site's name in its path.  It has also
 * written the head anew, so the path has no needless escapes, and the identity headers are its own.
 * Ownership: results point into the head.  Pure; any thread. */
#ifndef SYNC_FLEET_SERVICE_TWIN_ROUTE_H
#define SYNC_FLEET_SERVICE_TWIN_ROUTE_H

#include "shim/base/buffer.h"
#include "sync/core/limits.h"

#define TWIN_GROUP "twins.kedge.dev"
#define TWIN_VERSION "v1alpha1"
#define TWIN_ROOT "/apis/" TWIN_GROUP "/" TWIN_VERSION
#define TWIN_SITES TWIN_ROOT "/sites/" /* followed by the site's name and TWIN_PROXY */
#define TWIN_PROXY "/proxy" /* Kubernetes ends the requests of other subresources after a minute. */
#define TWIN_DOMAIN ".twins.kedge.internal" /* follows the site's name in a TLS server name */
#define TWIN_NAME_BYTES (ENROL_NAME_BYTES_MAX + 1)

struct twin_request {
	char site[TWIN_NAME_BYTES];
	struct bytes method;
	struct bytes target; /* at the twin, without its first slash */
	struct bytes rest;   /* of the head after the target, without the empty line */
	bool is_upgrade;
	bool writes_secret;
};

/* Returns false unless the head is complete, and is for the proxy of a valid site name. */
bool twin_route_parse(struct bytes head, struct twin_request *ret_request);
/* Appends the head for the twin.  It ends the connection after one request, because the next one
 * may be for another site. */
bool twin_route_format(const struct twin_request *request, struct buffer *out);

#endif
