/* SPDX-License-Identifier: Apache-2.0 */
/* move_list.h - what both ways of move.h have in common: the etcd, the list of sites. */
#ifndef SYNC_DAEMON_MOVE_LIST_H
#define SYNC_DAEMON_MOVE_LIST_H

#include "sync/enrol/hub.h"
#include "sync/etcd/client.h"

/* The etcd is fit, and no hub runs over it: that would take a site of which half is there. */
enum err move_check(struct etcd_client *client, struct enrol_hub *hub, bool is_dry_run,
		    char problem[STORE_PROBLEM_BYTES]);
/* The folder and the etcd have all sites of both. */
enum err move_list(struct etcd_client *client, struct enrol_hub *hub,
		   char problem[STORE_PROBLEM_BYTES]);

#endif
