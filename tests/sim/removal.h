/* SPDX-License-Identifier: Apache-2.0 */
/* removal.h - a twin's site is removed, the hub is cleaned up, and the site joins again.
 *
 * Either the hub's clients delete objects of the twin, or the twin is purged.  Invariant I23: an
 * object that the site has and the hub lacks at that moment is not deleted at the site, unless a
 * client writes its key later or one of the two is restored.  The exception is an object that the
 * site has again only because it was restored.  Unless it is an Event, the hub takes an object back
 * only if a client of the hub ended an object of that key after the site's last acknowledgment, or
 * if the hub has lost its records of such writes since then. */
#ifndef TESTS_SIM_REMOVAL_H
#define TESTS_SIM_REMOVAL_H

#include "tests/sim/reading.h"

/* Returns false if the step is still to be done by others. */
bool removal_step(struct world *world, const struct step *step);
/* The process of this site gets another database, which may lack any object. */
void removal_note_restore(const struct sim_site *target);
/* A row of the site's log, before the site's picture of the key has it. */
void removal_note_row(struct sim_site *site, unsigned key, const struct log_row *row,
		      const struct reading *reading);
/* Notices that the hub has compared with the site that joined again. */
void removal_look(struct sim_site *site);
/* Lets the site's clients make a few writes, most of which are deletes. */
void removal_write_and_delete(struct sim_site *site, struct chance *chance);
void removal_back_up(struct sim_site *site, struct chance *chance);
/* Restores the site's backup, if it has one, and starts the site. */
void removal_restore(struct sim_site *site, struct chance *chance);

#endif
