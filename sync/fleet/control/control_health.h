/* SPDX-License-Identifier: Apache-2.0 */
/* control_health.h - judges a site's objects by the Placement's rules, and explains the result.
 * Internal to sync/fleet. */
#ifndef SYNC_FLEET_CONTROL_CONTROL_HEALTH_H
#define SYNC_FLEET_CONTROL_CONTROL_HEALTH_H

#include "shim/base/bytes.h"
#include "sync/twin/query/object_health.h"

struct fleet_controller;
struct site_slot;
struct tracked_placement;
struct tracked_site;

/* These share an object's byte with enum object_mark, but are left out of `all_marks`. */
enum object_note {
	NOTE_UNJUDGED = 32,
	NOTE_HAS_JOB = 64,
	NOTE_MAY_BE_STALE = 128,
	NOTES = NOTE_UNJUDGED | NOTE_HAS_JOB | NOTE_MAY_BE_STALE
};

struct slot_health {
	uint32_t rules; /* the checksum of the rules that the marks follow */
	uint8_t all_notes;
	bool is_unconfirmed;
	int64_t confirmed_ms; /* when this controller saw the site confirm a delivery; or 0 */
	bool is_explained;
	char *detail; /* continues the sentence about the first object that is not ready; or NULL */
};

/* --- control_health.c ------------------------------------------------------------------------- */

void control_note_twin_key(struct fleet_controller *controller, struct tracked_site *site,
			   struct bytes key);
void control_examine(struct fleet_controller *controller, struct site_slot *slot);
/* `object` is from the twin of the site. */
struct object_health control_judge(struct fleet_controller *controller,
				   const struct tracked_placement *placement, const char *site,
				   const json_t *object);
/* Whether the site's controllers may not have replaced a status from before the delivery yet. */
bool control_is_settling(const struct site_slot *slot, int64_t now_ms);
/* The key of the first object with this mark, or "An object". */
struct bytes control_first_marked(const struct site_slot *slot, unsigned mark);

/* --- control_explain.c ------------------------------------------------------------------------ */

/* Updates `detail` for control_describe().  This reads the twin, so call it only for the sites
 * whose message is shown. */
void control_explain(struct fleet_controller *controller, struct site_slot *slot);
/* Adds the field unjudgedKinds to a status, unless it would be empty. */
void control_add_unjudged(const struct tracked_placement *placement, json_t *status);

#endif
