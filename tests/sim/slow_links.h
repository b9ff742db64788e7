/* SPDX-License-Identifier: Apache-2.0 */
/* slow_links.h - links with little bandwidth whose connections last about 20 seconds.
 *
 * Objects, batches and bandwidth are all SLOW_SCALE times smaller than in reality, which keeps the
 * runs fast.  Some objects are larger than what one connection carries. */
#ifndef TESTS_SIM_SLOW_LINKS_H
#define TESTS_SIM_SLOW_LINKS_H

#include "tests/sim/site.h"

#define SLOW_SCALE 16

/* Makes most links of the world slow, if its plan says so. */
void slow_links_begin(struct world *world);
/* Returns the time at which the message has left this end of the link. */
int64_t slow_link_occupy(struct world *world, struct link *link, unsigned end,
			 struct bytes message);
/* For engine_host.quiet_ms. */
int64_t slow_link_quiet_ms(void *site, struct engine_peer *peer);
/* Checks I24 until every site has every write, and then makes the links fast. */
void slow_links_drain(struct world *world);

#endif
