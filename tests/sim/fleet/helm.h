/* SPDX-License-Identifier: Apache-2.0 */
/* helm.h - upgrades of a chart with hooks, and their effect on the data at each site.
 *
 * The chart has the objects of the first Placement.  Its versions are in a repository that survives
 * a restore of the hub, so the operator can repeat the lost upgrades in their order. */
#ifndef TESTS_SIM_FLEET_HELM_H
#define TESTS_SIM_FLEET_HELM_H

#include "tests/sim/fleet/world.h"

/* Creates the record of the release. */
void helm_begin(void);
/* Adds a version to the repository, unless Helm has yet to install another one. */
void helm_publish(void);
/* The same, for a version that can be rolled back until its post-upgrade hook runs. */
void helm_publish_undoable(void);
/* Publishes a correction if the last version is broken. */
void helm_publish_correction(void);
/* Lets Helm take its next step, if the previous one has finished. */
void helm_run(void);
bool helm_is_done(void);
/* The Helm process of the backup is gone, so the operator must start its hook again. */
void helm_note_restore(void);
/* The status and the manual say to run Helm without --wait until the recovery is decided. */
void helm_stop_waiting(void);

/* Runs the site's Jobs, and checks its version against its data.  true: a Job is unfinished. */
bool helm_run_site(struct sim_site *site);

#endif
