/* SPDX-License-Identifier: Apache-2.0 */
/* others.h - what the hubs over one etcd tell each other of their sites, so that each can be asked
 * about all of them.
 *
 * It is the value of /sites.hub/live/HUB: JSON, as in `kedge status`.
 *
 * Threads: the daemon's loop. */
#ifndef SYNC_DAEMON_OTHERS_H
#define SYNC_DAEMON_OTHERS_H

#include "sync/daemon/daemon.h"
#include "sync/inspect/out.h"

#define OTHERS_BYTES_MAX (1024 * 1024)		/* of one hub: its etcd takes 1.5 MB */
#define OTHERS_ALL_BYTES_MAX (16 * 1024 * 1024) /* of all together */

/* Once a second; tells when something changed, and lets go of sites that others have taken. */
void others_tell(struct sync_daemon *daemon);
/* Into the list of sites: those of other hubs, each with its hub's name, and those at none. */
void others_put(struct sync_daemon *daemon, struct out *out);
/* How it goes with the etcd. */
void others_put_etcd(struct sync_daemon *daemon, struct out *out);
bool others_write_metrics(struct sync_daemon *daemon, struct buffer *out); /* kedge_hub_etcd_* */

#endif
