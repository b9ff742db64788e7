/* SPDX-License-Identifier: Apache-2.0 */
/* machines.h - further machines of a site or a hub, which give an engine more than one peer.
 *
 * STEP_CLONE starts a copy of a site's or a hub's disk.  STEP_ADD starts an empty machine with a
 * new site ID under a site's name, as after `kedge site replace`.  In both cases the original keeps
 * running, and its clients keep writing.
 *
 * A hub admits one machine for each name, and a site connects to one hub at a time.  The other
 * links of the circle are therefore barred, and their machines are *away*.  STEP_SWITCH gives the
 * turn to another link.  Such a machine returns with its own disk, watermark and cursors, so unlike
 * a restored one it has no reason to compare states.  A clone of a site can also connect beside its
 * original, and then takes a new site ID.
 *
 * A circle has either several machines of the site or several of the hub. */
#ifndef TESTS_SIM_MACHINES_H
#define TESTS_SIM_MACHINES_H

#include "tests/sim/site.h"

/* Returns false if the step is of another kind. */
bool machines_step(struct world *world, const struct step *step);
/* Makes the link the only one of its circle that may connect. */
void machines_give_turn(struct world *world, unsigned link);
bool machines_is_away(const struct sim_site *site);

#endif
