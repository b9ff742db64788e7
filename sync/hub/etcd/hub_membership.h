/* SPDX-License-Identifier: Apache-2.0 */
/* hub_membership.h - the keys that all hubs on one etcd share, apart from their sites
 * (site_ownership.h):
 *
 *   /sites.hub/list       the list of sites, which each hub copies to DATA_DIR/sync/sites.txt
 *                         (list_value.h)
 *   /sites.hub/epoch      changes when the etcd was restored (restore_watch.h)
 *   /sites.hub/rules      the rule file, for queries (published_rules.h)
 *   /sites.hub/live/HUB   has a lease; says that the hub is alive, and holds its report
 *                         (hub_peers.h)
 *
 * A thread polls etcd every second, and continues after any error.  It reports each site whose head
 * names a dead hub, so that this hub can take the site over.  A join is confirmed only when the
 * list in etcd contains it, and the thread that answers the join waits for that
 * (enrol_hub_keep_in()).
 *
 * Ownership: hub_membership_open() .. hub_membership_close().  Threads: any. */
#ifndef SYNC_HUB_ETCD_HUB_MEMBERSHIP_H
#define SYNC_HUB_ETCD_HUB_MEMBERSHIP_H

#include "sync/enrol/hub.h"
#include "sync/etcd/health.h"
#include "sync/hub/etcd/hub_peers.h"
#include "sync/hub/etcd/orphan_keys.h"
#include "sync/hub/etcd/restore_watch.h"
#include "sync/mirror/mirrors.h"

#define HUB_MEMBERSHIP_LIVE "/sites.hub/live/"

struct hub_membership;

/* Borrows `hub` and the strings of `config`.  config->leader is this hub's name in heads. */
enum err hub_membership_open(const struct mirrors_config *config, struct enrol_hub *hub,
			     struct hub_membership **ret_membership,
			     char problem[STORE_PROBLEM_BYTES]);
void hub_membership_close(struct hub_membership *membership);

/* A site that has a head in etcd, because some hub has served it. */
struct found_site {
	char name[ENROL_NAME_BYTES_MAX + 1];
	bool is_orphan; /* no live hub serves it */
};

/* Each search reports a site once.  Returns false if there are no more. */
bool hub_membership_next_found(struct hub_membership *membership, struct found_site *ret_site);

struct membership_status {
	char problem[STORE_PROBLEM_BYTES]; /* "": none */
	struct etcd_health health;	   /* from the latest response */
	int64_t silent_ms;		   /* since the last successful poll */
	bool is_verified;		   /* a poll has succeeded, so sites may be acquired */
	/* etcd has been unavailable for so long that sites should use another hub, or etcd is not
	 * suitable for this hub. */
	bool is_unavailable;
	int64_t compacted;     /* etcd's oldest readable revision, a few seconds ago */
	bool is_not_compacted; /* see compaction_watch.h */
	char orphan_key
		[ORPHAN_KEY_BYTES]; /* a key that belongs to no site (orphan_keys.h); "": none */
	struct restore_state restore;
};

struct membership_status
hub_membership_status(struct hub_membership *membership); /* Returns zeros for NULL. */

/* Shares the list of sites, then calls fn, which may use the watch and its client.  It waits for
 * the etcd, so the loop must not call it. */
typedef enum err hub_membership_call_fn(void *context, struct restore_watch *watch, char *problem);
enum err hub_membership_call(struct hub_membership *membership, hub_membership_call_fn *fn,
			     void *context, char problem[STORE_PROBLEM_BYTES]);

/* Sets the report that this hub publishes.  The text is copied. */
void hub_membership_publish(struct hub_membership *membership, struct bytes text,
			    struct bytes rule_file);
/* Appends the name and the report of each other hub, both encoded by wire_put_bytes(). */
bool hub_membership_reports(struct hub_membership *membership, struct buffer *out);

#endif
