/* SPDX-License-Identifier: Apache-2.0 */
/* orphan_keys.h - finds keys in the hubs' etcd that belong to no site, because an apiserver has a
 * wrong --etcd-prefix or its site is not on the list.  Nothing else would report such keys.
 *
 * Each call reads at most one key, between the ranges of two sites.  A hub with thousands of sites
 * therefore notices late.
 *
 * Threads: the polling thread of hub_membership.h. */
#ifndef SYNC_HUB_ETCD_ORPHAN_KEYS_H
#define SYNC_HUB_ETCD_ORPHAN_KEYS_H

#include "sync/enrol/hub.h"
#include "sync/etcd/client.h"

#define ORPHAN_KEY_BYTES 200

struct orphan_keys {
	char from[ORPHAN_KEY_BYTES]; /* where the next call begins; "": a new round */
	bool is_found;		     /* this round has found a key */
	char key[ORPHAN_KEY_BYTES];  /* one such key, possibly truncated; "": none */
};

enum status orphan_keys_scan(struct orphan_keys *scan, struct etcd_client *client,
			     struct enrol_hub *hub, char problem[STORE_PROBLEM_BYTES]);

#endif
