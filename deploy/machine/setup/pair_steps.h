/* SPDX-License-Identifier: Apache-2.0 */
/* pair_steps.h - the steps of a set-up that form a pair, in the order in which they run.
 * Each step does nothing if it does not apply to the machine, or has been done.
 *
 * Threads and errors: see setup.h. */
#ifndef DEPLOY_MACHINE_SETUP_PAIR_STEPS_H
#define DEPLOY_MACHINE_SETUP_PAIR_STEPS_H

#include "deploy/machine/setup/machine_plan.h"

/* Reads the machine's membership into the plan. */
bool pair_steps_load(const struct setup *setup, struct machine_plan *plan);
/* Chooses the witness, and checks that the machine can take its part. */
bool pair_steps_plan(struct setup *setup, struct machine_plan *plan);
bool pair_steps_join(struct setup *setup, const struct machine_plan *plan);
bool pair_steps_create(struct setup *setup, const struct machine_plan *plan);
/* After the restart of kedge, a machine that has joined waits until it is in sync.  A machine that
 * lacks its peer reports the set-up token. */
bool pair_steps_finish(struct setup *setup, const struct machine_plan *plan);

/* Whether --policy, or else the member's present policy, is `available`. */
bool pair_steps_wants_available(const struct setup *setup, const struct member_record *member);
/* Waits like kedge_step_await() until the members are in sync. */
bool pair_steps_await_peer(const struct setup *setup, const char *default_timeout);

#endif
