/* SPDX-License-Identifier: Apache-2.0 */
/* fleet_roles.h - maintains the admission policy and the roles of deploy/fleet-roles.yaml, and the
 * rules of the roles view, edit and admin.
 *
 * Every fleet gets the policy.  The key FLEET_ROLES is "on" or "off".  Without it, the fleet is
 * older than the roles, and no role is changed.  Several servers may run at once.
 * Threads: the main thread. */
#ifndef SYNC_FLEET_SERVICE_FLEET_ROLES_H
#define SYNC_FLEET_SERVICE_FLEET_ROLES_H

#include "sync/twin/apiserver/apiserver.h"

/* Begins as zeroed memory, and needs no release. */
struct fleet_roles {
	uint32_t installed, probed; /* the checksum of the inputs when that step last ran */
	bool is_enforced;
	bool is_failing;
};

/* Stores the value of --roles, or "on" for a new fleet.  Call it before the API server starts.
 * Returns an exit status; errors go to stderr. */
int fleet_roles_decide(const struct apiserver *server);
/* Call it repeatedly while the API server runs, with pauses of more than a second.  A failure is
 * logged when it begins and ends. */
void fleet_roles_update(struct fleet_roles *roles, const struct apiserver *server);

#endif
