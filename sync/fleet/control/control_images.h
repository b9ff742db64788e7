/* SPDX-License-Identifier: Apache-2.0 */
/* control_images.h - makes a site download a revision's images before it gets the revision.
 *
 * Holders depend on the site's values, ServiceAccounts and history, so they are in no revision.
 * They are written together with a question, which leaves the progress deadline alone.
 * Internal to sync/fleet. */
#ifndef SYNC_FLEET_CONTROL_CONTROL_IMAGES_H
#define SYNC_FLEET_CONTROL_CONTROL_IMAGES_H

#include "sync/fleet/controller.h"
#include "sync/fleet/images/image_nodes.h"
#include "sync/fleet/plan/site_plan.h"

struct site_slot;
struct site_view;

struct slot_images {
	enum image_progress progress;
	bool is_pending;  /* A download has yet to begin or to finish. */
	bool is_refused;  /* It cannot begin, and waiting does not help. */
	bool needs_write; /* of holders, or of their record in the receipt */
	char *message;	  /* NULL if all nodes hold the images */
};

enum image_gate {
	GATE_OPEN,  /* The delivery may begin. */
	GATE_WRITE, /* The plan changes holders, and replaces the delivery for now. */
	GATE_WAIT,
};

/* Whether a change of this object in the twin can affect the slot's holders. */
bool control_images_depend_on(const struct site_slot *slot, struct bytes key);
/* Updates `slot->images`.  It needs the marks of the site's objects. */
void control_examine_images(struct fleet_controller *controller, struct site_slot *slot,
			    const struct site_view *view);
/* Whether a delivery of the revision for which the site downloads would only wait. */
bool control_awaits_images(const struct site_slot *slot);
enum download_state control_download_state(const struct site_slot *slot, int64_t now_ms);

/* For a prepared delivery on the way to the revision `goal`.  An open gate updates its receipt. */
enum image_gate control_gate_images(struct fleet_controller *controller, struct site_slot *slot,
				    const char *goal, struct site_delivery *delivery,
				    struct site_plan *plan);
/* Plans the writes that `slot->images.needs_write` announces.  false: there are none.
 * Both functions use the workspace of the plan, whose transaction must be empty. */
bool control_plan_images(struct fleet_controller *controller, struct site_slot *slot,
			 struct site_delivery delivery, struct site_plan *plan);

#endif
