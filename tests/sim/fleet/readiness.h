/* SPDX-License-Identifier: Apache-2.0 */
/* readiness.h - follows the health that each twin shows after its last delivery. */
#ifndef TESTS_SIM_FLEET_READINESS_H
#define TESTS_SIM_FLEET_READINESS_H

#include "tests/sim/fleet/history.h"

struct readiness {
	struct receipt receipt; /* in the twin */
	enum sim_health health;
	int64_t changed_ms; /* when the site last became ready, or stopped being so */
	bool was_ready;
	int relapses; /* as the twin has shown them; never taken from the receipt */
	/* A controller can miss a short state, but not one in which it was idle. */
	bool was_seen_ready[CONTROLLERS];
	int64_t seen_crash_ms[CONTROLLERS];
};

/* Call it whenever a controller may see the twins. */
void readiness_update(void);
const struct readiness *readiness_of(const struct sim_site *site, int placement);
bool readiness_may_have_failed(const struct sim_controller *controller, const struct sim_site *site,
			       int placement);

void readiness_note_idle(const struct sim_controller *controller);
/* The controller has lost its memory. */
void readiness_note_start(const struct sim_controller *controller);
void readiness_note_hub_restore(void);

/* The controller treats the site as failed, which needs more than one short relapse. */
void readiness_check_failure(const struct sim_controller *controller, const struct sim_site *site,
			     int placement);
/* The canary passes its soak time, in which its workloads must not have crashed. */
void readiness_check_soak(const struct sim_controller *controller, int placement);

#endif
