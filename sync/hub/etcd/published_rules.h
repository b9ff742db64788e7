/* SPDX-License-Identifier: Apache-2.0 */
/* published_rules.h - a copy of the hub's rule file in the store that has the twins, from which
 * `kedge get` learns what the twins lack.  No hub reads it.
 *
 * This module writes the copy to an etcd.  sync/hub/cards.c writes it to a hub's own database.
 * Ownership: published_rules_init() .. published_rules_fini(). */
#ifndef SYNC_HUB_ETCD_PUBLISHED_RULES_H
#define SYNC_HUB_ETCD_PUBLISHED_RULES_H

#include "shim/base/buffer.h"
#include "sync/etcd/client.h"

#include <pthread.h>

#define PUBLISHED_RULES_KEY "/sites.hub/rules"

struct published_rules {
	pthread_mutex_t lock; /* guards `text`; a leaf lock */
	struct buffer text;
	/* Only the thread that writes uses these. */
	struct buffer stored;
	int64_t stored_lease;
};

/* The value of the key for this content of the rule file, which is empty without a file. */
struct bytes published_rules_value(struct bytes file);

void published_rules_init(struct published_rules *rules);
void published_rules_fini(struct published_rules *rules);

/* Any thread. */
void published_rules_set(struct published_rules *rules, struct bytes file);
/* Writes the key if the text or the hub's lease has changed; a restored etcd may lack both.  A
 * failure must not stop the hub, so the next call just tries again. */
void published_rules_write(struct published_rules *rules, struct etcd_client *client,
			   int64_t lease);

#endif
