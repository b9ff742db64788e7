/* SPDX-License-Identifier: Apache-2.0 */
/* hub.h - the state of a hub: its list of sites, admission, joins and Site objects.
 *
 * The daemon runs the engines.  If the twins are in an etcd, `etcd` decides which of them this hub
 * serves.  Threads: the daemon's loop. */
#ifndef SYNC_HUB_HUB_H
#define SYNC_HUB_HUB_H

#include "sync/host/internal.h"
#include "sync/hub/advertise.h"
#include "sync/hub/cards.h"
#include "sync/hub/etcd/hub_etcd.h"
#include "sync/hub/fleet.h"
#include "sync/hub/recovery.h"
#include "sync/hub/restored.h"
#include "sync/hub/site_records.h"
#include "sync/hub/witness_requests.h"

struct sync_hub {
	struct sync_daemon *daemon;
	struct hub_etcd *etcd;
	struct fleet *fleet;
	struct list past;  /* removed sites, which keep a stamper but no engine */
	struct list joins; /* waiting requests; the first one is being answered */
	bool list_changed; /* the list of sites has changed since the last sites_tick() */
	struct cards cards;
	struct advertise advertise;
	struct revocations_retry revocations_retry;
	struct restored_hub restored;
	struct site_records *records; /* NULL before sites_open() */
	json_t *report_rates;	      /* private to site_reports.c */
	sync_witness_fn *witness;     /* NULL: this hub is not a witness */
	void *witness_context;
};

/* --- removed_sites.c -------------------------------------------------------------------------- */

enum err removed_sites_open(struct sync_hub *hub);
void removed_sites_tick(struct sync_hub *hub);

/* --- sites.c ---------------------------------------------------------------------------------- */

enum err sites_open(struct sync_hub *hub, char problem[SYNC_PROBLEM_BYTES]);
/* Reloads the list of sites and the certificate of the hub, and runs its other periodic work. */
void sites_tick(struct sync_hub *hub);
/* Whether this hub may lack a site that joined at another hub on its etcd. */
bool sites_may_lack(struct sync_hub *hub, const char *name);
/* Checks the peer's certificate against the list, and audits a refusal with this verb. */
enum link_verdict sites_authenticate(struct sync_hub *hub, const struct link_peer *peer,
				     const char *verb, struct enrol_site *ret_site,
				     char why[LINK_PROBLEM_BYTES]);
enum link_verdict sites_admit(struct sync_hub *hub, const struct link_peer *peer,
			      char why[LINK_PROBLEM_BYTES]);
struct daemon_site *sites_of_peer(struct sync_hub *hub, const struct link_peer *peer);

/* --- joins.c ---------------------------------------------------------------------------------- */

void joins_add(struct sync_hub *hub, struct bytes request, struct link_reply *reply);

#endif
