/* SPDX-License-Identifier: Apache-2.0 */
/* recovery.h - gets back from the peer what a repair of the database has lost.
 *
 * After such a loss, the vector has dots whose effects are missing, which would mean "deleted".
 * The groups are therefore stale (cover.h): the engine sends nothing until it has completed a full
 * resync.  In that resync, the context of each key is not the vector, but only what the key's
 * surviving rows prove (sync/core/ledger/recovery_record.h).  A lost key thus returns, while an
 * intact update or deletion still supersedes the peer's version.  At its end, the writes that no
 * server has leave the vector (lost_writes.h), which is then true again.
 *
 * Threads: the engine's.  Functions that take a merge or a space_apply run on the writer. */
#ifndef SYNC_CORE_ENGINE_RECOVERY_RECOVERY_H
#define SYNC_CORE_ENGINE_RECOVERY_RECOVERY_H

#include "sync/core/engine/gate/gate.h"

/* A garbage collector that has seen an owner disappear deletes its dependents even after the owner
 * has returned.  kube-controller-manager exits when it cannot renew its Lease for 12 s, or for 17 s
 * with the settings of `kedge setup k3s`, so clients are kept waiting for this long. */
#define RECOVERY_CONTROLLER_EXIT_S 20
/* Below the registry prefix.  Only kube-controller-manager creates this object. */
#define RECOVERY_CONTROLLER_KEY "serviceaccounts/kube-system/default"

static inline bool recovery_is_due(const struct engine *engine, enum group group)
{
	return engine->recovery.groups >> group & 1;
}

/* Whether the records of held changes are still being rebuilt (lost_hold.h). */
static inline bool recovery_lacks_holds(const struct engine *engine)
{
	return engine->recovery.may_lack_holds && engine->show != SHOW_DONE;
}

/* Call it after everything else is loaded. */
enum err recovery_load(struct engine *engine);
/* Ends the client wait, and deletes the records when they have served their purpose. */
void recovery_conclude(struct engine *engine);

/* If the loss may affect the key, adds the key's context to the empty vector `proven`. */
enum err recovery_context(struct merge *merge, struct bytes key, struct vector *proven,
			  bool *ret_is_affected);
/* gate_decide() for such a key.  What had passed the gates before the loss is not held again. */
enum err recovery_decide(struct merge *merge, const struct passing *passing,
			 struct held_record *ret_held);

/* Call these before and after the rows of the last commit of a full resync, and after it. */
enum err recovery_put_wait(const struct engine *engine, struct space_apply *apply,
			   enum group group);
enum err recovery_put_compared(const struct engine *engine, struct space_apply *apply,
			       enum group group, const struct vector *theirs);
void recovery_note_compared(struct engine *engine, enum group group, const struct vector *theirs);

/* Whether this site and its hub each wait for the other to answer a resync.  The site then answers.
 * For a group that it has not recovered yet, it sends an empty vector, which deletes nothing. */
bool recovery_is_deadlocked(const struct engine_peer *peer);

#endif
