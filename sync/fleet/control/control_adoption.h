/* SPDX-License-Identifier: Apache-2.0 */
/* control_adoption.h - brings the whole of each Helm release into the Placement of its namespace.
 *
 * Each result is a label or an annotation of an object at the fleet apiserver, so membership still
 * follows from the object alone, and the state here is only a cache.  Internal to sync/fleet. */
#ifndef SYNC_FLEET_CONTROL_CONTROL_ADOPTION_H
#define SYNC_FLEET_CONTROL_CONTROL_ADOPTION_H

#include "sync/fleet/control/control.h"

struct fleet_adoption {
	json_t *summaries; /* by the record's object key; null for an unreadable record */
	bool is_stale;	   /* an object or a Placement has changed since the last pass */
	int64_t retry_ms;  /* when to repeat a write that failed; 0: there is none */
};

/* --- control_adoption.c: labels and annotations ----------------------------------------------- */

/* No revision is released until control_adopt() has examined the objects again. */
void control_doubt_adoption(struct fleet_controller *controller);
/* Call it before `member` replaces what the object has. */
void control_note_member(struct fleet_controller *controller, const struct live_object *object,
			 const struct fleet_member *member);
/* Only updates the findings, for a command. */
void control_review_adoption(struct fleet_controller *controller);
/* Writes what is outstanding, and updates `is_adopting` and the warning of each Placement. */
void control_adopt(struct fleet_controller *controller);

/* --- control_helm.c: which release an object belongs to --------------------------------------- */

/* The records of all releases, the newest first.  Valid until the cache of objects changes. */
struct helm_records {
	struct fleet_controller *controller;
	struct workspace *work;
	const struct live_object **list;
	size_t count;
};

struct helm_finding {
	struct bytes namespace;	 /* of the release; empty if that is unknown */
	struct bytes annotation; /* that a hook lacks */
	bool is_abandoned;	 /* an unfinished hook for which Helm no longer waits */
	bool is_running;	 /* the operation that causes the two above is in progress */
	bool is_given_up; /* an unfinished hook whose operation has failed, and is still the last */
};

struct helm_records control_helm_records(struct fleet_controller *controller,
					 struct workspace *work);
struct helm_finding control_helm_find(const struct helm_records *records,
				      const struct live_object *object);

#endif
