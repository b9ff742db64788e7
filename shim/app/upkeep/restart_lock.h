/* SPDX-License-Identifier: Apache-2.0 */
/* restart_lock.h - a key in the datastore that lets only one machine restart k3s at a time.
 *
 * The requests use the endpoint and the certificates of k3s, so they also prove that k3s could
 * write.  The key has a lease, and does not replicate to a hub.
 * Threads: any.  The caller ignores SIGPIPE. */
#ifndef SHIM_APP_UPKEEP_RESTART_LOCK_H
#define SHIM_APP_UPKEEP_RESTART_LOCK_H

struct restart_lock {
	char lease[24];
};

enum restart_lock_result { RESTART_LOCK_TAKEN, RESTART_LOCK_BUSY, RESTART_LOCK_FAILED };

/* A lock that is not released ends after an hour. */
enum restart_lock_result restart_lock_take(struct restart_lock *lock);
void restart_lock_release(struct restart_lock *lock);

#endif
