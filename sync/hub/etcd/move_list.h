/* SPDX-License-Identifier: Apache-2.0 */
/* move_list.h - the steps that both directions of move.h share. */
#ifndef SYNC_HUB_ETCD_MOVE_LIST_H
#define SYNC_HUB_ETCD_MOVE_LIST_H

#include "sync/enrol/hub.h"
#include "sync/etcd/client.h"

/* Checks that the etcd is suitable, and that no hub runs on it.  A running hub could acquire a site
 * that is only partly moved. */
enum err move_check(struct etcd_client *client, struct enrol_hub *hub, bool is_dry_run,
		    char problem[STORE_PROBLEM_BYTES]);
/* Merges the lists of sites in the data directory and in etcd, so that both have all sites. */
enum err move_list(struct etcd_client *client, struct enrol_hub *hub,
		   char problem[STORE_PROBLEM_BYTES]);

#endif
