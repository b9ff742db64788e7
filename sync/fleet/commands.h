/* SPDX-License-Identifier: Apache-2.0 */
/* commands.h - what operators ask of the fleet: reports, approvals, resets and removals.
 *
 * Each function reads the store afresh through a controller that is never stepped, and whose
 * `only_site` is the site in question, or "".  Requests are carried out by the running controller.
 * Errors: false or NULL, and a message; it is empty if the store has reported the error. */
#ifndef SYNC_FLEET_COMMANDS_H
#define SYNC_FLEET_COMMANDS_H

#include "sync/fleet/controller.h"
#include "sync/fleet/records/receipt.h"

/* An array with the status of one Placement, or of all if `name` is NULL.  Each element also has
 * `name`, and `upToDate`, which is false until the status reflects the present objects and spec. */
json_t *fleet_report_placements(struct fleet_controller *controller, const char *name,
				char ret_message[FLEET_MESSAGE_BYTES]);
/* The state of the controller's site, and its objects that are modified or not ready. */
json_t *fleet_report_site(struct fleet_controller *controller, const char *name,
			  char ret_message[FLEET_MESSAGE_BYTES]);
/* A Kubernetes List with the saved copies of objects whose local changes were replaced.  If the
 * list is incomplete, it comes with a message. */
json_t *fleet_report_replaced(struct fleet_controller *controller, const char *name,
			      char ret_message[FLEET_MESSAGE_BYTES]);

enum fleet_approval {
	APPROVE_NEXT,	   /* the removals or the stage that the rollout waits for */
	APPROVE_NOW,	   /* deliveries outside the hours of windows */
	APPROVE_SKIP_AWAY, /* passing a stage without its disconnected sites */
};

/* The approval is only for `revision`, unless that is NULL.
 * On success, the message says what was approved. */
bool fleet_approve(struct fleet_controller *controller, const char *name, const char *revision,
		   enum fleet_approval approval, char ret_message[FLEET_MESSAGE_BYTES]);
/* Records a request in the receipt of the controller's site. */
bool fleet_request(struct fleet_controller *controller, const char *name,
		   enum receipt_request request, char ret_message[FLEET_MESSAGE_BYTES]);

#endif
