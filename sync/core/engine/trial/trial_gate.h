/* SPDX-License-Identifier: Apache-2.0 */
/* trial_gate.h - finds the changes that need a trial (trials.h).  This is the last gate.
 *
 * Both functions set *ret_why to a reason in static memory if the change must wait for its trial.
 * Threads: the writer's, in a job that has called held_index_load(). */
#ifndef SYNC_CORE_ENGINE_TRIAL_TRIAL_GATE_H
#define SYNC_CORE_ENGINE_TRIAL_TRIAL_GATE_H

#include "sync/core/engine/gate/gate.h"
#include "sync/core/engine/trial/trial_hold.h"

/* For a merged change that no other gate holds.  `is_backlog`: it was made during an outage. */
enum err trial_check_merged(struct merge *merge, const struct passing *passing,
			    const struct held_record *former, bool is_backlog,
			    struct bytes *ret_why);
/* For a change that is about to become effective later, for example after an approval. */
enum err trial_check_shown(struct engine *engine, const struct open_key *open,
			   const struct visible *visible, const struct held_record *record,
			   struct bytes *ret_why);
/* Whether clients lack the object, although a site has written a part of it. */
enum err trial_check_return(struct open_key *open, bool *ret_is);

#endif
