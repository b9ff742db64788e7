/* SPDX-License-Identifier: Apache-2.0 */
/* spec_merge.h - what a site does during a merge if it has changed the same object as its twin.
 *
 * If both have changed a combinable field, the site tries to prove that the twin's write started
 * from the base (common_ancestor.h).  It then holds the twin's change for the combiner
 * (sync/core/engine/combine), so that its controllers never act on the version that would have
 * lost.  Without that proof, or if a gate would hold the twin's version, the conflict stays.
 *
 * The site also makes a write of its own in the row of the merge.  To the hub that is an ordinary
 * write, so all releases select the same effective value.
 *
 * - A version is written again if a client of the twin has replaced it without having seen it,
 *   before it could be combined.
 * - The versions of each entry in managedFields are merged (sync/core/merge/ownership.h).  For a
 *   change that waits for its combination, that happens when the wait ends.
 * - A DaemonSet whose template changes gets a new number, so that its Pods roll
 *   (sync/core/codec/template_generation.h).
 *
 * Threads: the writer.  Errors: those of the store; NOMEM (a fault). */
#ifndef SYNC_CORE_ENGINE_APPLY_SPEC_MERGE_H
#define SYNC_CORE_ENGINE_APPLY_SPEC_MERGE_H

#include "sync/core/engine/gate/gate.h"
#include "sync/core/ledger/lost_table.h"

struct spec_merge {
	struct merge *merge;
	struct passing *passing;
	struct side hub; /* the state that the hub has sent, and its context */
	/* The result of the merge, to which `passing` points too.  The site's write changes it. */
	struct state *state;
	struct visible *visible;
	struct sibling write; /* Its revision is 0 if there is none. */
	struct loss
		saved; /* edits that the twin has replaced unseen, but that the site still has */
};

/* Takes the place of gate_decide() for any key. */
enum err spec_merge_decide(struct spec_merge *spec_merge, struct held_record *ret_held);

#endif
