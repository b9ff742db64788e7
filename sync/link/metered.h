/* SPDX-License-Identifier: Apache-2.0 */
/* metered.h - the intervals of a site that has the option sync-metered. */
#ifndef SYNC_LINK_METERED_H
#define SYNC_LINK_METERED_H

#define METERED_KEY "kedge-link-metered" /* the request header that informs the hub */

/* Load balancers commonly close a connection after 50 or 60 idle seconds, and a new connection
 * costs as much as 30 pings. */
#define METERED_PING_AFTER_MS 45000
#define METERED_HUB_PING_AFTER_MS 60000 /* longer, so that normally only the site pings */
#define METERED_HUB_PING_WAIT_MS 15000	/* a cellular modem may have to wake up first */
#define METERED_HEARTBEAT_S 120
#define METERED_HEALTH_MS 300000
#define METERED_FIRST_COMPARISON_MS 3600000

#endif
