/* SPDX-License-Identifier: Apache-2.0 */
/* turn.h - a hub that shows another certificate has news of whom to trust (sync/enrol/rotation.h).
 *
 * The hub lets its sites link anew, so that they see it.  A site then asks for a certificate of its
 * own, whose answer has the news, and links once more, so that the hub sees that it has it.
 *
 * Threads: the loop's. */
#ifndef SYNC_HOST_TURN_H
#define SYNC_HOST_TURN_H

#include "sync/host/internal.h"

void turn_tick(struct sync_daemon *daemon);				  /* a hub's, each second */
void turn_is_linked(struct sync_daemon *daemon, const struct link *link); /* a site, to its hub */
/* Of a site: whether its hub has another certificate than when this site got its own. */
bool turn_is_due(struct sync_daemon *daemon);
void turn_is_taken(struct sync_daemon *daemon);

#endif
