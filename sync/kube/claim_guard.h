/* SPDX-License-Identifier: Apache-2.0 */
/* claim_guard.h - keeps an outdated StatefulSet controller from giving up a claim.
 *
 * The controller has one cache for StatefulSets, one for Pods and one for claims.  Normally a Pod
 * appears only after the controller has seen the replica count that calls for it.  A merge shows
 * both at once, so the controller may see the Pod first.  With `whenScaled: Delete`, it then makes
 * the Pod the owner of its claim and deletes the Pod, and the garbage collector deletes the claim.
 *
 * The guard refuses an update that gives a claim one of these new owners:
 *
 * - its Pod, although the stored StatefulSet still wants that Pod;
 * - its StatefulSet, although that StatefulSet has been deleted or replaced.  A newer claim without
 *   a volume is exempt: the outdated controller has just created it, and it would stay forever.
 *
 * A controller with current caches never makes such an update.  After the error, it leaves the Pod
 * alone and tries again (updateStatefulSet in stateful_set_control.go).
 *
 * Threads: the writer.  Errors: OUTDATED_OWNER; those of the store; NOMEM (a fault). */
#ifndef SYNC_KUBE_CLAIM_GUARD_H
#define SYNC_KUBE_CLAIM_GUARD_H

#include "shim/store/sync.h"

/* This is a store_config.check_put. */
enum err claim_guard_check(struct apply *apply, struct bytes key, struct bytes value);

#endif
