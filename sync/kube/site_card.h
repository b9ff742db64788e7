/* SPDX-License-Identifier: Apache-2.0 */
/* site_card.h - the `Site` of the cloud (kedge.dev/v1alpha1, cluster-scoped): how one of a hub's
 * sites is, for `kubectl get sites` and whoever watches; and the definition that apiservers need
 * for it.
 *
 *   kind: Site, metadata.name: berlin
 *   spec    profile
 *   status  state, message, linkedSince, lastSyncTime, lagSeconds, lagRevisions, conflicts, held,
 *	     heldAtSite, namespaces, stateRoot, stateRootEqual, stateRootTime, problems,
 *	     partialTwin, serviceRanges, hubManages, hubAddresses, kedgeVersion;
 *	     the conditions Ready and Healthy
 *
 * A hub writes both; they never travel (sync/core/rules).  docs/reference/site-resource.md tells
 * people of them.
 * Pure; errors as in object.h. */
#ifndef SYNC_KUBE_SITE_CARD_H
#define SYNC_KUBE_SITE_CARD_H

#include "shim/base/health.h"
#include "shim/base/problem_list.h"
#include "sync/core/rules/hub_limit.h"
#include "sync/kube/object.h"
#include "sync/kube/service_ranges.h"

/* Below the registry. */
#define SITE_CARDS "kedge.dev/sites/"
#define SITE_DEFINITION "apiextensions.k8s.io/customresourcedefinitions/sites.kedge.dev"

enum card_state {
	CARD_INVITED,	  /* has not joined yet */
	CARD_AWAY,	  /* no link */
	CARD_PAUSED,	  /* no link, by a person's will */
	CARD_CATCHING_UP, /* linked, and one side lacks something: for long, or ever since */
	CARD_IN_SYNC,
	CARD_DELETES_HELD, /* by the breaker, until a person lets them through */
	CARD_FAILED,	   /* a fault ended sync with it */
	CARD_REMOVED,
	CARD_STALLED,		/* it connects, but replication makes no progress */
	CARD_OBJECTS_TOO_LARGE, /* for the hub's etcd; all others replicate */
	CARD_UNKNOWN,		/* there is no current report from a hub that serves it */
	CARD_MISMATCH,		/* some keys differ because of damage; all others replicate */
	CARD_STATES
};

extern const char *const card_states[CARD_STATES]; /* "InSync" */

/* The reasons of the condition Healthy. */
enum card_health {
	CARD_NOT_CONNECTED,
	CARD_NOT_REPORTED,
	CARD_NOT_CHECKED,
	CARD_PROBLEMS_REPORTED,
	CARD_NO_PROBLEMS,
};

#define CARD_ROOT_BYTES 33 /* in hexadecimal, with a zero */

struct site_card {
	const char *name;
	const char *profile;
	enum card_state state;
	const char *cause;	 /* of CARD_STALLED, in sentences; a static text */
	int64_t linked_since_ms; /* wall, as all times here; 0: is not known, or is not so */
	int64_t last_sync_ms;
	int64_t lag_s;
	int64_t lag_revisions;
	int64_t conflicts;
	int64_t held;
	int64_t held_at_site;	      /* as the site last reported it */
	struct problem_list problems; /* sync/hub/site_problems.h */
	enum card_health health;
	const char *hub_addresses; /* a static text of sync/hub/advertise.h, or NULL */
	const char *namespaces;	   /* that the hub replicates now; NULL or "": all */
	uint32_t namespaces_sum;   /* to compare with a card whose text is gone */
	int64_t root_ms;	   /* when the sites last compared; 0: did not */
	bool is_partial;	   /* sync/core/engine/peer/twin_state.h */
	bool root_is_equal;
	char root[CARD_ROOT_BYTES];
	struct service_ranges service_ranges;
	struct hub_limit_report hub_manages;
	char version[HEALTH_VERSION_BYTES_MAX + 1]; /* "": not reported since the hub started */
};

#define CARD_PLACES 2 /* a site's twin, and the hub's own registry */

struct card_record { /* of one site in one place */
	struct site_card written;
	int64_t tried_ms;
	bool is_tried;
	bool is_written;
	bool is_defined;
};

/* old: what is stored under the key; empty: nothing.  An empty value: it says so already. */
enum err site_card_write(const struct site_card *card, const struct kube_birth *birth,
			 struct bytes old, struct buffer *value);
/* Withdraws what a status says about the connection, and keeps the rest.  False: no memory. */
bool site_card_set_unknown(json_t *status, int64_t now_ms);
enum err site_definition_write(const struct kube_birth *birth, struct bytes old,
			       struct buffer *value);

#endif
