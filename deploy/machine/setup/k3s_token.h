/* SPDX-License-Identifier: Apache-2.0 */
/* k3s_token.h - the token with which k3s encrypts the cluster's keys in the datastore.  Both
 * machines of a pair need the same one, and so does a machine that replaces a site.
 *
 * Threads and errors: see setup.h. */
#ifndef DEPLOY_MACHINE_SETUP_K3S_TOKEN_H
#define DEPLOY_MACHINE_SETUP_K3S_TOKEN_H

#include "deploy/machine/setup/machine_plan.h"

/* Prefers a given token, then one on this machine that fits the datastore, and then the one that
 * k3s has.  It generates one only for a new pair. */
bool k3s_token_choose(const struct setup *setup, struct machine_plan *plan);
/* Fails if the datastore has the keys of a cluster, and the chosen token cannot decrypt them. */
bool k3s_token_verify(const struct setup *setup, const struct machine_plan *plan);
/* Writes K3S_TOKEN_FILE if the plan uses it.  A different token in that file is set aside. */
bool k3s_token_write(struct setup *setup, const struct machine_plan *plan);

#endif
