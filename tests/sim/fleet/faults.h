/* SPDX-License-Identifier: Apache-2.0 */
/* faults.h - the steps that break or repair a site, the hub or a controller. */
#ifndef TESTS_SIM_FLEET_FAULTS_H
#define TESTS_SIM_FLEET_FAULTS_H

#include "tests/sim/fleet/world.h"

void break_site(void);
void repair_site(void);
void fill_hub(void);
void disturb_controller(void);
void repair_hub(void);
void restart_server(void);
void back_up_or_restore_hub(void);
void back_up_or_restore_site(void);

#endif
