/* SPDX-License-Identifier: Apache-2.0 */
/* former_owners.h - remembers the owners that objects at a site have lost.
 *
 * The garbage collector caches the UIDs of deleted owners (absentOwnerCache), and never reads them
 * again.  A rollback or a rejection at the peer can bring such an owner back.  The collector may
 * then delete an object that had survived the owner, and that refers to it again.  The gates
 * therefore hold the creation of a former owner.
 *
 * The record is a list of 8-byte digests of UIDs, the oldest first.  A hub has no record.
 *
 * Threads: the writer.  Limits: FORMER_OWNERS_MAX.  Errors: those of the store; NOMEM (a fault). */
#ifndef SYNC_CORE_LEDGER_FORMER_OWNERS_H
#define SYNC_CORE_LEDGER_FORMER_OWNERS_H

#include "sync/core/ledger/stamper.h"
#include "sync/core/merge/meta.h"

#define FORMER_OWNERS_MAX 1000 /* The collector's cache has 500 entries. */

/* Held records store this reason and are recognized by it, so it must never change. */
#define FORMER_OWNER_WHY \
	BYTES_LITERAL("a deleted owner returns with its old UID, and a running garbage " \
		      "collector may delete its dependents. Restart kube-controller-manager, " \
		      "and then approve this key")

/* Call this for each change that clients see.  It splits the values that have no `object`. */
enum err former_owners_note(const struct stamper *stamper, struct space_apply *apply,
			    struct shown before, struct shown after, struct arena *arena);
enum err former_owners_has(struct space_apply *apply, struct bytes uid, bool *ret_has);

#endif
