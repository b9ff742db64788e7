/* SPDX-License-Identifier: Apache-2.0 */
/* corruption.h - corrupt databases.  Only runs with restores have them. */
#ifndef TESTS_SIM_PAIR_CORRUPTION_H
#define TESTS_SIM_PAIR_CORRUPTION_H

#include "tests/sim/pair/boxes.h"

void corruption_strike(struct member *member);
enum damage_kind corruption_of(const struct member *member);
/* Runs the step of a repair that lies between two processes. */
void corruption_repair(struct member *member, bool is_requested);
/* An operator repairs the member from a backup. */
void corruption_mend(struct member *member);
/* The same for each member whose status asks for an operator. */
void corruption_call_operator(struct boxes *world);
/* At the end of a run: corruption that the pair must repair without an operator. */
void corruption_check_repair(struct boxes *world);

#endif
