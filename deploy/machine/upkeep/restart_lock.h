/* SPDX-License-Identifier: Apache-2.0 */
/* restart_lock.h - a key that lets only one machine at a time restart k3s or upgrade kedge.
 *
 * The requests use the endpoint and the certificates of k3s, so they also prove that k3s could
 * write.  See site_keys.h.
 * Threads: any.  The caller ignores SIGPIPE. */
#ifndef DEPLOY_MACHINE_UPKEEP_RESTART_LOCK_H
#define DEPLOY_MACHINE_UPKEEP_RESTART_LOCK_H

#include <jansson.h>
#include <stdbool.h>

struct restart_lock {
	char lease[24];
};

enum restart_lock_result {
	RESTART_LOCK_TAKEN,
	RESTART_LOCK_BUSY,
	RESTART_LOCK_CLAIMED, /* by an upgrade */
	RESTART_LOCK_FAILED,
};

/* A lock that is not released ends after an hour. */
enum restart_lock_result restart_lock_take(struct restart_lock *lock);
void restart_lock_release(struct restart_lock *lock);

/* An upgrade claims the lock under a name.  A claim does not expire. */
bool restart_lock_claim(const char *holder);
/* Leaves the claim of another holder in place. */
bool restart_lock_end_claim(const char *holder);
/* Returns the name as site_keys_get() does.  It is "" during a restart of k3s. */
json_t *restart_lock_holder(void);

#endif
