/* SPDX-License-Identifier: Apache-2.0 */
/* offline.h - the steps of a member's repair that run while no server uses the data directory.
 *
 * Threads: one.  Errors: in problem[], or in the log. */
#ifndef SHIM_PAIR_REPAIR_OFFLINE_H
#define SHIM_PAIR_REPAIR_OFFLINE_H

#include "shim/pair/lineage/history.h"
#include "shim/repair/rebuild.h"

/* What the server that has just stopped hands to the repair. */
struct repair_handoff {
	bool is_requested;	   /* by the hook on_repair() */
	const struct index *index; /* see struct rebuild_options; may be NULL */
	int64_t head;		   /* of that index */
	/* For ACTION_ACCEPT: the options with which a single server would repair itself.  With
	 * NULL, the member accepts no such loss. */
	const struct rebuild_options *recovery;
};

/* Executes the action that the member has requested (decision.h), or else handles the corruption
 * that has stopped it.  Returns whether the server is to start again. */
bool repair_between_runs(const char *data_dir, const struct repair_handoff *handoff);
/* Whether the next start must use the stand-in (repair.h). */
bool repair_starts_suspended(const char *data_dir);
/* The same for a caller that has read the state. */
bool repair_is_suspension_due(const char *data_dir, const struct repair_notes *notes);

/* rebuild_database() for an operator.  A member of a pair keeps its rights if its history is
 * unchanged.  After a greater loss, it leads if it had the best copy, and is otherwise stale.
 * The options may have one donor, to which the fetched database of the peer is added. */
enum err repair_rebuild(const struct rebuild_options *options, struct check_report *report,
			struct rebuild_outcome *ret_outcome, char problem[PROBLEM_BYTES]);
/* Rebuilds a member's empty database as a lost one, with which the member then leads.  It does
 * nothing if the member has received data. */
enum err repair_lead_after_loss(const struct rebuild_options *options, char problem[PROBLEM_BYTES]);

#endif
