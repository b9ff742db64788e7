/* SPDX-License-Identifier: Apache-2.0 */
/* steps.h - the random events of a run: changes by people, and faults. */
#ifndef TESTS_SIM_FLEET_STEPS_H
#define TESTS_SIM_FLEET_STEPS_H

#include "tests/sim/fleet/world.h"

/* Decides whether the run has kubelets and Helm, and whether it is unattended. */
void steps_choose_run(void);
/* Chooses the kinds of step for this run, and creates the Sites, objects and Placements. */
void steps_begin(void);
void steps_take_one(void);
void set_bad_image(void);
/* Happens between two requests of a controller, and aims at its next transaction unless NULL. */
void steps_interfere(const struct etcd_txn *txn);

#endif
