/* SPDX-License-Identifier: Apache-2.0 */
/* recovery.h - the daemon's part in repairing a restored list of sites (sync/enrol/recovery.h).
 *
 * Threads: the loop's. */
#ifndef SYNC_DAEMON_RECOVERY_H
#define SYNC_DAEMON_RECOVERY_H

#include "sync/daemon/daemon.h"
#include "sync/engine/engine.h"
#include "sync/enrol/recovery.h"

/* Lets an engine exchange revocations.  The host's context is a struct sync_site of a daemon. */
void recovery_host(struct engine_host *host);
/* At a hub: sends new revocations to all connected sites. */
void recovery_tick(struct sync_daemon *daemon);
/* At a hub whose etcd was restored: puts a site back on the list. */
void recovery_rejoin(struct sync_daemon *daemon, const struct enrol_certified *certified);

/* When a restore of the hubs' etcd was noticed; 0: there is none that waits for confirmation. */
int64_t recovery_restored_s(struct sync_daemon *daemon);

/* `kedge site confirm-restore`.  problem: NULL if it succeeded.  was_open: there was a restore to
 * confirm.  The callback may come from within the call. */
typedef void recovery_confirmed_fn(void *context, const char *problem, bool was_open);
void recovery_confirm(struct sync_daemon *daemon, recovery_confirmed_fn *done, void *context);

#endif
