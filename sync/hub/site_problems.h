/* SPDX-License-Identifier: Apache-2.0 */
/* site_problems.h - collects the problems of one site at its hub, or those of the hub at a site.
 *
 * There are three sources: the state of the link, the health that arrives over the link, and the
 * reports of the site's machines.  A problem that several sources have appears once, with the most
 * detailed text.  All functions read only memory.  Threads: the daemon's loop. */
#ifndef SYNC_HUB_SITE_PROBLEMS_H
#define SYNC_HUB_SITE_PROBLEMS_H

#include "shim/output/problems.h"
#include "sync/hub/fleet.h"

/* `problems` must be empty. */
void site_problems_collect(const struct fleet *fleet, const struct fleet_site *site,
			   struct problems *problems);
/* Adds only what this server observes about the link and its sync engine. */
void site_problems_add_link(const struct fleet_site *site, struct problems *problems);
/* The names of the problems in the health that the site has sent, for the other hubs. */
struct problem_list site_problems_of_health(const struct fleet_site *site);

/* These are forms of site_problems_collect().  The first two format no text, so they are cheap. */
enum severity site_problems_worst(const struct fleet *fleet, const struct fleet_site *site);
struct problem_list site_problems_summary(const struct fleet *fleet, const struct fleet_site *site);
void site_problems_put(const struct fleet *fleet, const struct fleet_site *site, const char *name,
		       struct out *out);
/* Sets the problems, health and version of a Site object whose other fields are complete. */
void site_problems_fill_card(const struct fleet *fleet, const struct fleet_site *site,
			     struct site_card *card);

#endif
