/* SPDX-License-Identifier: Apache-2.0 */
/* waiting_links.h - the links of a site that the hub is still loading from its etcd
 * (site_ownership.h).  Their messages are queued until the site's engine can take them.
 *
 * Ownership: a link stays in its list until it is down or admitted.  Threads: the daemon's loop.
 * Limits: a link that sends more than WAITING_BYTES_MAX meanwhile is closed. */
#ifndef SYNC_HUB_ETCD_WAITING_LINKS_H
#define SYNC_HUB_ETCD_WAITING_LINKS_H

#include "sync/host/site.h"

#define WAITING_BYTES_MAX (1024 * 1024)

/* If memory runs out, the link is closed instead. */
void waiting_links_add(struct list *links, struct link *link);
/* These two return false for a link that is not in the list. */
bool waiting_links_message(struct list *links, const struct link *link, struct bytes message);
bool waiting_links_down(struct list *links, const struct link *link);

/* Hands all links and their queued messages to the site. */
void waiting_links_admit(struct list *links, struct sync_site *site);
void waiting_links_close(struct list *links, const char *why);

#endif
