/* SPDX-License-Identifier: Apache-2.0 */
/* lost_owner.h - keeps Kubernetes from taking a lost owner for a deleted one.
 *
 * An owner that the hub had not received does not return, and others are still missing if an
 * operator does not wait for the hub.  Before it serves clients, the site therefore removes each
 * reference to a UID that no object has, and retains each volume whose claim has such a UID.  These
 * are ordinary writes of the site.  It cannot change encrypted objects, so encrypted_guard.h keeps
 * them.  An owner whose last version survived the repair has really been deleted, so its dependents
 * are left to the garbage collector.
 *
 * Threads: the engine's.  Errors: a fault ends the engine. */
#ifndef SYNC_CORE_ENGINE_RECOVERY_LOST_OWNER_H
#define SYNC_CORE_ENGINE_RECOVERY_LOST_OWNER_H

#include "sync/core/engine/internal.h"

/* Reads all objects in slices.  Clears recovery.may_lack_owners when all writes are durable.
 * After an error, call it again. */
void lost_owners_protect(struct engine *engine);

#endif
