/* SPDX-License-Identifier: Apache-2.0 */
/* unit_restart.h - restarts a unit, and names the cause if the unit does not start.
 *
 * `systemctl restart` names no cause.  With RestartMode=direct, it also waits forever for a service
 * that exits at every start.  Threads and errors: see setup.h. */
#ifndef DEPLOY_MACHINE_SETUP_UNIT_RESTART_H
#define DEPLOY_MACHINE_SETUP_UNIT_RESTART_H

#include <stdbool.h>

/* Waits for a start that is merely slow, such as one that reads a large database. */
bool unit_restart(const char *unit);

#endif
