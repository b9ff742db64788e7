/* SPDX-License-Identifier: Apache-2.0 */
/* lost_site.h - keeps a member of a site from leading with an empty database after a loss.
 *
 * The member restarts instead, and leads with a database whose clients wait for the hub.
 *
 * Threads: any.  No ownership, no errors. */
#ifndef SHIM_APP_PAIR_LOST_SITE_H
#define SHIM_APP_PAIR_LOST_SITE_H

#include "shim/app/runtime/program.h"
#include "shim/pair/pair.h"

/* Whether this member belongs to a site, and waits because it has lost all its data. */
bool lost_site_is_empty(const struct program *program, const struct pair_status *status);
/* Restarts the server for the recovery. */
void lost_site_recover(struct program *program);
/* Begins the recovery on the first member if both have lost their data. */
void lost_site_tick(struct program *program);

#endif
