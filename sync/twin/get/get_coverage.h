/* SPDX-License-Identifier: Apache-2.0 */
/* get_coverage.h - finds out what a query could not see, because the twins lack it.
 *
 * A twin that lacks data looks like a site that has none, so the evidence comes from the Site
 * objects, the rules of the hub and of each site, and the other keys of the twin. */
#ifndef SYNC_TWIN_GET_GET_COVERAGE_H
#define SYNC_TWIN_GET_GET_COVERAGE_H

#include "sync/twin/get/get_resources.h"

enum get_coverage {
	COVERAGE_COMPLETE,
	COVERAGE_PARTIAL,
	COVERAGE_FAILED, /* the store cannot be read, or has no data of any selected site */
};

/* Call this after reading the objects.  It prints each gap to stderr. */
enum get_coverage get_coverage_report(struct hub_client *hub, const struct get_request *request,
				      const struct get_resources *resources,
				      struct get_sites *sites);

#endif
