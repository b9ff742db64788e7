/* SPDX-License-Identifier: Apache-2.0 */
/* losses.h - a site or a hub loses its database, and an operator later puts that database back.
 *
 * After STEP_LOSE, the server recovers from its peer as it does after a repair that has found no
 * rows.  After STEP_REPLACE, it starts as a new machine with a new identity.  Both keep the lost
 * database.  STEP_RETURN exchanges the current database with the kept one, or else with the backup.
 *
 * No invariant is added.  By I1, a recovered server must not claim a write that it lacks, and by I3
 * and I4, every write of a database that returns reaches the peer and no deleted key returns. */
#ifndef TESTS_SIM_LOSSES_H
#define TESTS_SIM_LOSSES_H

#include "tests/sim/site.h"

/* Returns false if the step is of another kind. */
bool losses_step(struct world *world, const struct step *step);
bool losses_is_recovering(const struct sim_site *site);
/* Removes the writes that no site has from a vector that a recovery has yet to check. */
enum err losses_drop_lost(const struct world *world, struct vector *vector);
/* The vector of a running site, without the claims that an unfinished recovery has yet to check. */
void losses_vector(const struct sim_site *site, enum group group, struct vector *ret_vector);

#endif
