/* SPDX-License-Identifier: Apache-2.0 */
/* kubelets.h - two nodes at each site, which fail, return, and slowly start the Pods of holders. */
#ifndef TESTS_SIM_FLEET_KUBELETS_H
#define TESTS_SIM_FLEET_KUBELETS_H

#include "tests/sim/fleet/world.h"

void kubelets_run(struct sim_site *site);
/* Whether a holder runs the image on each ready node, according to the objects at this end. */
bool kubelets_hold(const struct link_end *end, int placement, int image);
size_t kubelets_count_holders(const struct link_end *end, int placement);

#endif
