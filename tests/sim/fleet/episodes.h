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

/* A delivery with relapses returns to a restored hub, and the site relapses again. */
void lose_relapses(void);
/* A recovery drops an object that a lost release has changed, and the object then returns. */
void lose_change_of_dropped_object(void);
/* A restored hub must undo a change of a selector, and no approval covers that. */
void lose_change_of_selector(void);
/* A site annotates a broken workload with owner=site, so that no revision repairs it. */
void keep_broken_image(void);

#endif
