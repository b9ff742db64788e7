/* SPDX-License-Identifier: Apache-2.0 */
/* episodes.h - steps that consist of several events, which rarely come together by chance. */
#ifndef TESTS_SIM_FLEET_EPISODES_H
#define TESTS_SIM_FLEET_EPISODES_H

#include "tests/sim/fleet/world.h"

void wait_calmly(void);
/* A rollback needs a good release, a bad one, and time. */
void release_good_and_bad(void);
void upgrade_chart(void);
/* The site's Pods fail while it catches up on the hooks. */
void miss_upgrade_and_fail(void);
/* The windows close while one upgrade follows another. */
void upgrade_at_dawn(void);
/* The answers in the backup are still fresh after the restore, but a release lies between. */
void lose_one_release(void);
void lose_upgrades(void);
/* The operator does not know of the lost release, so the sites are downgraded. */
void lose_release_and_decide(void);

#endif
