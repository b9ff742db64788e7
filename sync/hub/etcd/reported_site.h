/* SPDX-License-Identifier: Apache-2.0 */
/* reported_card.h - the Site object of a site that this hub does not serve, made from the report of
 * the hub that does (others.h).  Threads: the daemon's loop. */
#ifndef SYNC_DAEMON_REPORTED_CARD_H
#define SYNC_DAEMON_REPORTED_CARD_H

#include "sync/daemon/cards.h"
#include "sync/enrol/hub.h"

#include <jansson.h>

struct reported_card {
	bool is_valid;
	struct site_card card; /* without its name */
	struct card_record record;
};

/* row: NULL if no hub reports the site.  is_known: the row, or its absence, is current. */
void reported_card_make(struct reported_card *reported, const struct enrol_site *enrolled,
			const json_t *row, bool is_known, bool is_paused);

#endif
