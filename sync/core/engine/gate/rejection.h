/* SPDX-License-Identifier: Apache-2.0 */
/* rejection.h - plans the rejection of held changes, so that the peer can keep what it gets back.
 *
 * The peer sees a rejection as the reverse of the held change.  Its controllers would delete a
 * restored object again if its owner, namespace or definition were missing.  The plan therefore
 * restores those first.  At a hub, it also adds the held changes that the selected ones need
 * (sync/core/merge/effect.h), but never one whose rejection deletes an object.
 *
 * A hub does not undo a protection if it has already accepted the deletion of the owner or claim.
 * The site would destroy an object that it had saved.
 *
 * Threads: the engine's thread.  Errors: those of the store; NOMEM (a fault). */
#ifndef SYNC_CORE_ENGINE_GATE_REJECTION_H
#define SYNC_CORE_ENGINE_GATE_REJECTION_H

#include "sync/core/engine/engine.h"

struct rejection_keys {
	struct bytes *keys; /* in the order of their rejection */
	size_t count;
	struct bytes refused; /* If this key is not empty, nothing may be rejected. */
	bool undoes_protection;
	bool restores_orphan; /* An owner or namespace is gone.  Only the first page is checked. */
};

/* On entry, `keys` and `count` are the selection.  The new list is in the arena. */
enum err rejection_plan(struct engine *engine, struct arena *arena, struct rejection_keys *list);

#endif
