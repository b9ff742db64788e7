/* SPDX-License-Identifier: Apache-2.0 */
/* faults.h - the steps of a plan, each done to the world as it then is. */
#ifndef TESTS_SIM_FAULTS_H
#define TESTS_SIM_FAULTS_H

#include "tests/sim/site.h"

void step_do(struct world *world, const struct step *step);
const char *step_name(enum step_kind kind);

/* Whether the simulator knows all that the disk holds, so that it can take an image. */
bool faults_may_copy(const struct sim_site *host);
void faults_take_image(struct sim_site *host, enum image_kind kind, uint64_t seed);
/* To give a process another disk: stop it, change the disk, and let the oracle forget. */
void faults_stop_for_image(struct sim_site *host);
/* Without new_identity, the whole machine returns to the image. */
void faults_set_back(struct sim_site *host, enum image_kind kind, bool new_identity);
void faults_forget(struct sim_site *host);

/* After sites were set back or destroyed: which writes are nowhere any more. */
void find_lost(struct world *world);

#endif
