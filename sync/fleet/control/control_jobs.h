/* SPDX-License-Identifier: Apache-2.0 */
/* control_jobs.h - keeps the results of delivered Jobs.  Internal to sync/fleet.
 *
 * A site could delete a finished Job before its result reaches the hub.  A Job therefore arrives
 * without ttlSecondsAfterFinished, and the receipt lists it as awaited.  When the Job has
 * succeeded, one transaction removes it from that list and gives it the field. */
#ifndef SYNC_FLEET_CONTROL_CONTROL_JOBS_H
#define SYNC_FLEET_CONTROL_CONTROL_JOBS_H

#include "sync/fleet/control/control.h"

/* Updates `slot->jobs`. */
void control_examine_jobs(struct fleet_controller *controller, struct site_slot *slot);
/* false: no awaited Job has succeeded. */
bool control_plan_results(struct fleet_controller *controller, struct workspace *work,
			  struct site_slot *slot, const struct site_delivery *delivery,
			  struct site_plan *ret_plan);
/* Names the awaited Job that is furthest from success.  false: there is none. */
bool control_describe_jobs(const struct site_slot *slot, const char *detail,
			   char ret_message[FLEET_MESSAGE_BYTES]);

#endif
