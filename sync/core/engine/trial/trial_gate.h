/* SPDX-License-Identifier: Apache-2.0 */
/* trial_gate.h - finds the changes that need a trial (trials.h).  This is the last gate.
 *
 * Threads: trial_check() runs on the writer, in a job that has called held_index_load(). */
#ifndef SYNC_CORE_ENGINE_TRIAL_TRIAL_GATE_H
#define SYNC_CORE_ENGINE_TRIAL_TRIAL_GATE_H

#include "sync/core/engine/gate/reads.h"
#include "sync/core/engine/trial/trial_hold.h"

struct trial_circumstances {
	/* The change may be old, and so may the disruption budget on which it relied. */
	bool is_late;
	/* The site's own objects may be returning, in a full resync or a recovery. */
	bool may_return;
	/* Webhooks may become effective together with the change. */
	bool may_bring_webhooks;
};

/* Sets *ret_why to a reason in static memory if the hub's change must wait for its trial.  `row` is
 * what clients see now. */
enum err trial_check(struct engine *engine, const struct reading *reading,
		     const struct apply_row *row, struct trial_circumstances circumstances,
		     struct bytes *ret_why);

#endif
