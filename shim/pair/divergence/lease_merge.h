/* SPDX-License-Identifier: Apache-2.0 */
/* lease_merge.h - leases in the merge after a split brain (divergence_send.h).
 *
 * A client renews its lease at one member, so during a split the lease expires at the other one.
 * The merge keeps this invariant: a lease that is alive afterwards has all its keys, except those
 * that a client deleted or overwrote.  The member that stays leader is the receiver.
 *
 *     the lease                   result
 *     expired at the sender       it stays alive and keeps its keys
 *     was revoked at the sender   it is revoked at the receiver
 *     ended at the receiver       it stays ended, and its holder learns that at the next renewal
 *     is new at the sender        it is granted at the receiver
 *
 * A lease that ended at the receiver is not revived.  Watchers there have seen its keys go, and
 * recreated keys would get new create revisions, which reorders the waiters of a lock.
 *
 * Threads: lease_merge_list() the reader's; the rest the writer's.  Errors: the store's. */
#ifndef SHIM_PAIR_DIVERGENCE_LEASE_MERGE_H
#define SHIM_PAIR_DIVERGENCE_LEASE_MERGE_H

#include "shim/pair/divergence/divergence_log.h"
#include "shim/pair/pair.h"

/* At the sender: adds its leases, in the arena, to a batch that has its fork and changes. */
enum err lease_merge_list(struct store *store, struct store_reader *reader, struct arena *arena,
			  Kedge__Stream__PairMergeBatch *batch);

/* Leases that have ended at the receiver, and exist only while one batch is merged. */
struct ended_leases {
	int64_t *ids;
	size_t count;
};

/* At the receiver, before the changes of the batch.  `ended` starts zeroed. */
enum err lease_merge_begin(struct apply *apply, const Kedge__Stream__PairMergeBatch *batch,
			   struct ended_leases *ended);
/* Before each change is merged.  May adjust the base in `taken`, or revoke a lease. */
enum err lease_merge_judge(struct apply *apply, const Kedge__Stream__PairMergeBatch *batch,
			   const Kedge__Stream__PairChange *change, struct pair_change *taken,
			   bool *ret_is_ignored);
/* After the changes.  Frees `ended`; if `e` is an error, does nothing else and returns it. */
enum err lease_merge_end(struct apply *apply, struct ended_leases *ended, enum err e);

#endif
