/* SPDX-License-Identifier: Apache-2.0 */
/* site_reports.h - receives the reports that the machines of a site send with the Report call, and
 * keeps the latest one of each machine in the site's record (site_records.h).
 *
 * Threads: the daemon's loop. */
#ifndef SYNC_HUB_SITE_REPORTS_H
#define SYNC_HUB_SITE_REPORTS_H

#include "shim/base/bytes.h"

#include <jansson.h>

struct link_peer;
struct link_reply;
struct sync_hub;

/* Returns an array of clean reports (shim/output/machine_report.h), sorted by machine, or NULL if
 * the site has none.  It is valid until the caller returns to the loop.  Each report also has:
 *
 *   "received-ms"   when it arrived, by the hub's date
 *   "superseded"    true if another machine has replaced its machine
 *   "current"       false if it is superseded or outdated, so that it must raise no problem */
const json_t *site_reports_of(const struct sync_hub *hub, const char *site);

/* Answers a Report call, once the report is stored or refused. */
void site_reports_receive(struct sync_hub *hub, const struct link_peer *peer, struct bytes request,
			  struct link_reply *reply);

#endif
