/* SPDX-License-Identifier: Apache-2.0 */
/* history.h - what the checks remember about revisions and sites. */
#ifndef TESTS_SIM_FLEET_HISTORY_H
#define TESTS_SIM_FLEET_HISTORY_H

#include "tests/sim/fleet/world.h"

struct known_revision {
	char name[REVISION_NAME_BYTES];
	struct sim_object objects[OBJECTS];
	struct sim_job jobs[JOBS];
	int releases; /* including the lost ones */
	bool was_ready_at[SITES_MAX];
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
	bool was_rolled_back_to[VERSIONS_MAX];
	int64_t edited_ms; /* when a person last changed a workload there */
	bool was_restored;
	bool has_lost_receipt; /* or the revision that it names; objects may be left over */
	int64_t checked_heads;
};

extern struct known_revision empty_revision;
extern struct site_history histories[SITES_MAX];
extern bool was_released_by[OBJECTS][PLACEMENTS];
extern bool was_ever_approved[OBJECTS];

struct known_revision *revision_named(const char *name);
void learn_revision(struct bytes encoded);
/* The Placement that the fleet's object belongs to, or -1. */
int owner_of(int index, const struct sim_object *object);
bool is_live(int placement, const struct known_revision *revision);
bool is_in_current(int placement, int index);
bool is_contested(int index);
bool was_released(int index, const struct sim_object *twin);
/* Jobs and UIDs do not count. */
bool has_same_content(const struct known_revision *a, const struct known_revision *b);
bool starts_job(const struct known_revision *from, const struct known_revision *to);
int chart_version(const struct known_revision *revision);
/* The number of the release with this sequence, or 0 if the hub does not have it. */
int release_number(int placement, int64_t sequence);
/* Whether the receipt names a release that a restore of the hub has lost. */
bool is_lost(int placement, const struct receipt *receipt);
/* Whether the release of the site's rebase drops the object.  The base then has it only so that
 * the next delivery deletes it, and says nothing about its values.  If the object returns instead,
 * that delivery must replace them all. */
bool awaits_deletion(const struct receipt *receipt, int placement, int index);

#endif
