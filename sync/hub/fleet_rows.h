/* SPDX-License-Identifier: Apache-2.0 */
/* fleet_rows.h - shares the facts about sites between the hubs on one etcd (etcd/hub_peers.h), so
 * that all hubs collect the same problems.
 *
 * A row has the names of the site's own problems in "site-problems".  Its object "for-hubs" has
 * "version", "seen-ms" while the site is disconnected, and those names in "health" if the site's
 * release reports only figures.  None of these changes regularly, because each change is a write to
 * etcd.  Threads: the daemon's loop. */
#ifndef SYNC_HUB_FLEET_ROWS_H
#define SYNC_HUB_FLEET_ROWS_H

#include "sync/hub/fleet.h"

/* This is hub_etcd.complete_row.  The context is the fleet. */
void fleet_rows_complete(void *context, json_t *row);
/* Updates the sites that other hubs serve. */
void fleet_rows_read(struct fleet *fleet);

#endif
