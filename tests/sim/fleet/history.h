/* SPDX-License-Identifier: Apache-2.0 */
/* history.h - what the checks remember about revisions and sites. */
#ifndef TESTS_SIM_FLEET_HISTORY_H
#define TESTS_SIM_FLEET_HISTORY_H

#include "tests/sim/fleet/world.h"

struct known_revision {
	char name[REVISION_NAME_BYTES];
	struct sim_object objects[OBJECTS];
};

struct site_history {
	int64_t answered_ms[PLACEMENTS];
	int64_t confirmed[PLACEMENTS]; /* the generation of the last delivery that was answered */
	bool holds[PLACEMENTS];	       /* The site has held changes ever since that answer. */
	int release[PLACEMENTS];       /* the number of the release that was last delivered */
	bool may_reset[PLACEMENTS];
	bool may_remove[PLACEMENTS];
	bool was_removal_requested[PLACEMENTS];
	bool is_taken_over[OBJECTS];
	bool may_delete[OBJECTS]; /* an approval has covered it since the site was last current */
	bool was_restored;
	bool has_lost_receipt; /* or the revision that it names; objects may be left over */
	int64_t checked_heads;
};

extern const struct known_revision empty_revision;
extern struct site_history histories[SITES_MAX];
extern bool was_released_by[OBJECTS][PLACEMENTS];
extern bool was_ever_approved[OBJECTS];

const struct known_revision *revision_named(const char *name);
void learn_revision(struct bytes encoded);
/* The Placement that the fleet's object belongs to, or -1. */
int owner_of(int index, const struct sim_object *object);
bool is_live(int placement, const struct known_revision *revision);
bool is_in_current(int placement, int index);
bool is_contested(int index);
bool was_released(int index, const struct sim_object *twin);

#endif
