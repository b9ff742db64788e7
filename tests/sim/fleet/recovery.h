/* SPDX-License-Identifier: Apache-2.0 */
/* recovery.h - the loss of the hub, `kedge fleet recover`, and invariant F12. */
#ifndef TESTS_SIM_FLEET_RECOVERY_H
#define TESTS_SIM_FLEET_RECOVERY_H

#include "tests/sim/fleet/deliveries.h"

void recovery_back_up_hub(void);
void recovery_restore_hub(void);
/* Runs the command with --yes.  The lost upgrades of a chart must be repeated first. */
void recovery_run_command(int placement);

/* For a transaction that delivers objects. */
void recovery_check_delivery(const struct delivery *delivery);
/* For one that only makes the receipt name another release. */
void recovery_check_rebase(const struct delivery *delivery);

#endif
