/* SPDX-License-Identifier: Apache-2.0 */
/* spec_merge.h - a site's own writes during the merge of a workload from its twin.
 *
 * If both sides have changed different parts of a spec (sync/core/codec/workload.h), the site
 * replaces the two versions with their combination.  To the hub that is an ordinary write, so the
 * merge of states and the effective value are the same in all releases.  The write is in the row of
 * the merge, so the site's controllers never act on the version that would have lost.
 *
 * The combination needs the common ancestor (sync/core/ledger/spec_base.h).  The twin's write must
 * have seen the base, and none of the site's writes since.  Without proof of that, the conflict
 * stays.
 *
 * Threads: the writer.  Errors: those of the store; NOMEM (a fault). */
#ifndef SYNC_CORE_ENGINE_APPLY_SPEC_MERGE_H
#define SYNC_CORE_ENGINE_APPLY_SPEC_MERGE_H

#include "sync/core/engine/gate/gate.h"

struct spec_merge {
	struct merge *merge;
	const struct passing *passing;
	struct side hub; /* the state that the hub has sent, and its context */
	/* These start as the result of the merge, and include the site's write afterwards. */
	struct state state;
	struct visible visible;
	struct dot dot; /* of that write; its revision is 0 if there is none */
};

/* Takes the place of gate_decide() for any key.  It combines the specs unless a gate would hold the
 * result, and makes a DaemonSet's Pods roll if the template changes (template_generation.h). */
enum err spec_merge_decide(struct spec_merge *spec_merge, struct held_record *ret_held);

#endif
