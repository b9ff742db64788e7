/* SPDX-License-Identifier: Apache-2.0 */
/* sites.h - what happens at a site: its controller manager, and people who edit objects. */
#ifndef TESTS_SIM_FLEET_SITES_H
#define TESTS_SIM_FLEET_SITES_H

#include "tests/sim/fleet/world.h"

/* Answers receipts, reports the health of Deployments, and removes finalizers. */
void site_reconcile(struct sim_site *site);
/* Does what kedge at the site does each second, or sends the health report of an old release. */
void site_check_held_changes(struct sim_site *site);

/* Gives one field a new local value, or creates the object if `may_create` is true. */
void site_edit(struct sim_site *site, int index, bool may_create);
void site_claim_ownership(struct sim_site *site, int index);
void site_delete(struct sim_site *site, int index);
void site_delete_receipt(struct sim_site *site, int placement);
void site_set_version(struct sim_site *site, int minor);
/* As a kubelet does, corrects a Node that has an outdated version after a restore. */
void site_repeat_version(struct sim_site *site);

#endif
