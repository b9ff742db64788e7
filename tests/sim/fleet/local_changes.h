/* SPDX-License-Identifier: Apache-2.0 */
/* local_changes.h - remembers each value that a person wrote at a site, and looks for it later. */
#ifndef TESTS_SIM_FLEET_LOCAL_CHANGES_H
#define TESTS_SIM_FLEET_LOCAL_CHANGES_H

#include "tests/sim/fleet/world.h"

/* Returns a value that no other edit has. */
int local_change_new(const struct sim_site *site, int index, int field);
/* A person has overwritten the value.  Values of the fleet are ignored. */
void local_change_forget(int value);
/* A restore may destroy the only copy of a site's values.  NULL stands for all sites. */
void local_changes_forget_site(const struct sim_site *site);
/* Each value must be at its site, in a saved copy, or in a sync conflict. */
void local_changes_check(void);

#endif
