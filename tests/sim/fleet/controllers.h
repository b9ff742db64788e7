/* SPDX-License-Identifier: Apache-2.0 */
/* controllers.h - runs the real fleet controllers against the hub, and disturbs their requests. */
#ifndef TESTS_SIM_FLEET_CONTROLLERS_H
#define TESTS_SIM_FLEET_CONTROLLERS_H

#include "tests/sim/fleet/world.h"

/* Starts a controller with empty caches, in place of a running one. */
void controller_start(int index);
void controller_stop(int index);
/* Reports changes to the controller unless its watch lags, and steps it a few times. */
void controller_turn(struct sim_controller *controller);
/* A controller for one command, whose requests are not disturbed.  The caller frees it. */
struct fleet_controller *controllers_new_command(const char *site);

#endif
