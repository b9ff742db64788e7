/* SPDX-License-Identifier: Apache-2.0 */
/* ignore.h - incoming changes that are neither applied nor left to an operator.
 *
 * An ignored change is merged and held like an unfit one (gate.h), so both peers keep the same
 * state.  But it is not counted or listed as pending.  These changes are ignored:
 *
 * - An Event or a heartbeat that would be held.
 * - At a site, the twin's writes of objects that every apiserver reconciles when it starts.  A
 *   newer apiserver would otherwise add its permissions to the site's built-in roles.
 * - At a site that keeps its credentials, those that the machine before it had replicated, and
 *   the deletion of the twin's copy of a credential.
 *
 * Threads: the writer's, but for the inline functions. */
#ifndef SYNC_ENGINE_IGNORE_H
#define SYNC_ENGINE_IGNORE_H

#include "shim/base/slice.h"
#include "sync/core/engine/trial/trial_hold.h"
#include "sync/core/ledger/combination.h"
#include "sync/core/ledger/held_record.h"
#include "sync/core/ledger/key.h"

/* Stored in held records and recognized there, so this beginning must never change. */
#define IGNORE_MARK "ignored: "

static inline bool ignore_is_reason(struct bytes why)
{
	return slice_skip(&why, IGNORE_MARK);
}

static inline bool ignore_is_record(struct bytes record)
{
	struct held_record held;

	return held_record_decode(record, &held) && ignore_is_reason(held.why);
}

/* Whether kedge itself is about to end the hold or to make it pending.  Such a hold is not counted,
 * listed or logged. */
static inline bool ignore_is_momentary(const struct held_record *held)
{
	return combination_is_held(held) || trial_is_untried(held->why);
}

/* Whether the rule is for Events or heartbeats. */
static inline bool ignore_is_transient(const struct rule *rule)
{
	return rule->flow == FLOW_UP && (rule->group == GROUP_EVENTS || rule->coalesce_s);
}

/* Whether the ID is that of a hub. */
bool ignore_is_cloud(const struct scope *scope, const struct site *site);
/* Whether a client of a hub wrote part of the state, or the state is a deletion. */
bool ignore_is_from_cloud(const struct scope *scope, const struct state *state);

/* Whether a site ignores the twin's changes to this object.  Any thread. */
bool ignore_is_reconciled(const struct scope *scope, struct bytes key, const struct apply_row *row,
			  const struct visible *visible);
/* Why the site ignores this state of an object that its apiserver reconciles; empty if it does not.
 * `row` is what the site's clients see. */
struct bytes ignore_reconciled(const struct stamper *stamper, struct bytes key,
			       const struct apply_row *row, const struct state *state,
			       const struct visible *visible);

/* Marks an unfit key as ignored if no operator has to see it.  If clients already see the merged
 * value, such a key is not held at all. */
void ignore_unfit(const struct scope *scope, struct bytes key, const struct state *state,
		  bool is_applied, struct held_record *held);
/* The same for a key that is held already, possibly by an earlier release. */
enum err ignore_held(struct open_key *open, const struct visible *visible);

#endif
