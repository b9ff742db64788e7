/* SPDX-License-Identifier: Apache-2.0 */
/* rollbacks.h - invariants F14 and F15, and the duty to roll a failed site back. */
#ifndef TESTS_SIM_FLEET_ROLLBACKS_H
#define TESTS_SIM_FLEET_ROLLBACKS_H

#include "tests/sim/fleet/deliveries.h"

/* For every delivery, whether it is a rollback or not. */
void rollbacks_check_beginning(const struct delivery *delivery);
/* Whether the site has been rolled back from this revision since its last release. */
bool rollbacks_has_rejected(const struct sim_site *site, int placement, const char *revision);

void rollbacks_note_idle(const struct sim_controller *controller);
/* The site's receipts may have been set back. */
void rollbacks_forget(const struct sim_site *site);

/* Once in each tick: fails if a rollback is overdue. */
void rollbacks_check_progress(void);
/* Whether a site must be rolled back if nothing else happens. */
bool rollbacks_are_expected(void);

#endif
