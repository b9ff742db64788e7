/* SPDX-License-Identifier: Apache-2.0 */
/* packages.h - fetches the package kedge with apt, and installs it with dpkg.
 *
 * apt runs with its own configuration, lists and key.  Threads and errors: see host.h. */
#ifndef DEPLOY_MACHINE_UPGRADE_PACKAGES_H
#define DEPLOY_MACHINE_UPGRADE_PACKAGES_H

#include "deploy/machine/upgrade/judge.h"

void packages_query(struct installed_package *ret_package);
/* Whether the repository is reachable, is signed with the right key, and lists this version. */
bool packages_check(const char *version, char why[UPGRADE_TEXT_BYTES]);
/* Sets state->to to the next version on the way to `target`.  Stores that package and state->from
 * durably, deletes all others, and checks the dependencies and the disk space.  A download
 * that fails after some progress resets state->delays. */
bool packages_download(struct upgrade_state *state, const char *target, int64_t database_bytes,
		       char why[UPGRADE_TEXT_BYTES]);
/* Installs a stored package, which needs no network.  The server gets `start_s` for its start. */
bool packages_install(const char *version, int64_t start_s, char why[UPGRADE_TEXT_BYTES]);
/* The same for the old package, whatever the state and the scripts of the new one. */
bool packages_revert(const char *version, char why[UPGRADE_TEXT_BYTES]);

#endif
