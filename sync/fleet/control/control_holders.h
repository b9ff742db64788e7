/* SPDX-License-Identifier: Apache-2.0 */
/* control_holders.h - compares the holders that a site needs with those in its twin.
 *
 * Internal to sync/fleet.  Ownership: holders_survey() .. holders_fini(). */
#ifndef SYNC_FLEET_CONTROL_CONTROL_HOLDERS_H
#define SYNC_FLEET_CONTROL_CONTROL_HOLDERS_H

#include "sync/fleet/control/control.h"

#define HOLDERS_MAX 16 /* of one set; a site has up to three sets, and a node runs 110 Pods */

struct holder_survey {
	struct fleet_controller *controller;
	struct workspace *work;
	const struct site_slot *slot;
	const struct site_delivery *delivery; /* Its target is the site's next step. */
	const struct fleet_revision *goal;    /* follows the last step; NULL: no holder is needed */
	const char *goal_name;

	/* The results. */
	uint32_t set;	    /* of the goal */
	bool has_step;	    /* The step has images of its own, whose holders are in no set. */
	bool lacks_holders; /* The twin lacks one of `holders`. */
	bool is_refused;    /* No holder may be created, for the reason in the verdict. */
	json_t *holders;    /* that the site needs, by object key */
	json_t *copies;	    /* of their pull secrets, likewise */
	struct image_verdict verdict;
};

void holders_survey(struct holder_survey *survey);
void holders_fini(struct holder_survey *survey);

/* These two add writes to the draft, as many as fit.  The second deletes the holders that are
 * neither needed nor in a set of `kept`. */
void holders_create(const struct holder_survey *survey, struct txn_draft *draft);
void holders_prune(const struct holder_survey *survey, const struct receipt_images *kept,
		   struct txn_draft *draft);

#endif
