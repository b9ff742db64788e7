/* SPDX-License-Identifier: Apache-2.0 */
/* stages.h - counts the sites of a stage from their twins, as a user would. */
#ifndef TESTS_SIM_FLEET_STAGES_H
#define TESTS_SIM_FLEET_STAGES_H

#include "tests/sim/fleet/history.h"

#define NO_STAGE (-1)

struct stage_truth {
	int selected, ready, progressing, failed;
	int recovering; /* They have been ready, and are within the deadline of their delivery. */
	int rolled_back;
	int ahead;		  /* of a restored hub */
	int absent, ready_absent; /* what --skip-away may leave out */
};

extern const char *const stage_names[3]; /* by stage_slot() */

int stage_of(const struct sim_site *site, int placement);
/* Stages keep their records by name. */
int stage_slot(int placement, int stage);
bool stage_soaks(int placement, int stage);
const char *passed_revision(const struct rollout *rollout, int placement, int stage);
enum sim_health health_in_twin(const struct sim_site *site, const char *revision);
bool may_hold_delivery(const struct sim_site *site, int placement, const struct receipt *receipt);
struct stage_truth count_stage(const struct sim_controller *controller, int placement, int stage,
			       const char *revision);
void check_stage_has_passed(const struct sim_controller *controller, int placement, int stage,
			    const char *revision);

#endif
