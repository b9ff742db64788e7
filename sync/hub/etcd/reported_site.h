/* SPDX-License-Identifier: Apache-2.0 */
/* reported_site.h - the Site object of a site that this hub does not serve, made from the report of
 * the hub that does (hub_peers.h).  Threads: the daemon's loop. */
#ifndef SYNC_HUB_ETCD_REPORTED_SITE_H
#define SYNC_HUB_ETCD_REPORTED_SITE_H

#include "sync/enrol/hub.h"
#include "sync/kube/site_card.h"

#include <jansson.h>

struct reported_card {
	bool is_valid;
	bool is_own_failure;   /* this hub should serve the site, but its engine does not start */
	struct site_card card; /* without its name and its namespaces */
	char namespaces[COVER_BYTES_MAX + 1];
	struct card_record record;
};

/* row: NULL if no hub reports the site.  is_known: the row, or its absence, is current. */
void reported_card_make(struct reported_card *reported, const struct enrol_site *enrolled,
			const json_t *row, bool is_known, bool is_paused);
void reported_card_make_failed(struct reported_card *reported, const struct enrol_site *enrolled);

#endif
