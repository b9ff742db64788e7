/* SPDX-License-Identifier: Apache-2.0 */
/* takeover_guard.h - protects the holder of a Lease whose deferred renewals a crash may have lost.
 *
 * Such a Lease has an older renewTime than its holder was promised.  A client that compares that
 * time with its clock would take the Lease while the holder still acts as the leader.  For one
 * lease duration after the crash, the next put must therefore renew or release the Lease.  Even a
 * put that keeps the holder is refused, because any new revision ends the protection.
 *
 * Threads: the writer of one store.
 * Errors: OVERTAKEN, which clients retry; those of the store. */
#ifndef SYNC_KUBE_TAKEOVER_GUARD_H
#define SYNC_KUBE_TAKEOVER_GUARD_H

#include "shim/store/sync.h"

/* For store_config.check_put. */
enum err takeover_guard_check(struct apply *apply, struct bytes key, struct bytes value);

#endif
