/* SPDX-License-Identifier: Apache-2.0 */
/* hub_room.h - gives the engines of a hub the headroom of the store or etcd that holds their keys.
 *
 * Threads: the daemon's loop. */
#ifndef SYNC_SERVICE_HUB_ROOM_H
#define SYNC_SERVICE_HUB_ROOM_H

#include "sync/host/internal.h"

/* Sets the callbacks `headroom` and `stored`, if the engine belongs to a hub. */
void hub_room_extend_host(struct engine_host *host);
/* Call once a second. */
void hub_room_tick(struct sync_daemon *daemon);

#endif
