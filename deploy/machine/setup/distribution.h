/* SPDX-License-Identifier: Apache-2.0 */
/* distribution.h - the steps of a site's set-up that depend on the Kubernetes distribution.
 *
 * setup_site.c has the steps that all distributions share, and calls these in the order in which
 * they are declared.  Each distribution has a secret that both machines of a pair need.
 *
 * Threads and errors: see setup.h. */
#ifndef DEPLOY_MACHINE_SETUP_DISTRIBUTION_H
#define DEPLOY_MACHINE_SETUP_DISTRIBUTION_H

#include "deploy/machine/setup/machine_plan.h"

/* A kubelet renews its Lease every 10 s, so a node survives a datastore outage of
 * NODE_GRACE_S - 10. */
#define NODE_GRACE_S 25
#define NODE_TOLERATION_S 1
#define MIGRATE_FIRST "Move the data to kedge first, as " SETUP_MANUAL "how-to/migrate.md describes"

struct setup_distribution {
	const char *name;	 /* as in `kedge setup NAME` */
	const char *marker_file; /* exists on a machine that was set up for this distribution */
	const char *secret_name; /* the member of the set-up token that carries the secret */

	/* Fills in plan->control_plane.  It fails if the distribution has another datastore. */
	bool (*plan)(const struct setup *setup, struct machine_plan *plan);
	/* Adds the distribution's files to the others, checks them all, and says what they cost. */
	bool (*describe)(struct setup *setup, struct machine_plan *plan,
			 struct managed_files *files);
	/* Runs before the files are written, and before kedge restarts. */
	bool (*write_secret)(struct setup *setup, const struct machine_plan *plan);
	/* Runs when kedge has restarted, before the wait for the hub and the peer.  May be NULL. */
	bool (*restart)(struct setup *setup);
	/* Runs when the site has received its data from the hub.  May be NULL. */
	bool (*verify)(const struct setup *setup, const struct machine_plan *plan);
	/* Returns the secret for the set-up token, or NULL. */
	json_t *(*read_secret)(const struct setup *setup, const struct machine_plan *plan);
	/* Enables the distribution's timers, and says what the operator does next. */
	bool (*finish)(struct setup *setup, const struct machine_plan *plan,
		       const struct managed_files *files);
};

extern const struct setup_distribution distribution_k3s, distribution_kubeadm;

#endif
