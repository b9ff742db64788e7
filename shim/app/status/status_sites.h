/* SPDX-License-Identifier: Apache-2.0 */
/* status_sites.h - the sites of a hub, or the hub of a site, in the JSON of the status page.
 *
 * Threads: the sync loop.  Errors: stay in `out`. */
#ifndef SHIM_APP_STATUS_STATUS_SITES_H
#define SHIM_APP_STATUS_STATUS_SITES_H

#include "shim/app/status/page_request.h"
#include "shim/app/status/site_labels.h"
#include "shim/output/out.h"

#define STATUS_SITES_MAX 500 /* in one JSON answer */
#define PAGE_SITES_MAX 100   /* in one HTML answer */

struct sync_daemon;
struct sync_hub;

/* Adds the requested part of the list, and counts of all sites.  The list is sorted by the worst
 * problem and then by name, and ends with the unused invitations. */
void status_sites_put(struct sync_daemon *sync, const struct site_labels *labels,
		      const struct page_request *request, struct out *out);
/* Adds one site with the reports of its machines.  Returns false if this server is not a hub that
 * has the site. */
bool status_site_put(struct sync_daemon *sync, const struct site_labels *labels, const char *name,
		     struct out *out);
/* Adds only those reports, as the members "machines" and "complete". */
void status_machines_put(const struct sync_hub *hub, const char *site, struct out *out);

#endif
