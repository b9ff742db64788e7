/* SPDX-License-Identifier: Apache-2.0 */
/* spent_budget.h - recognizes an eviction that has arrived as the plain removal of a Pod.
 *
 * An eviction without a grace period leaves nothing of the Pod.  The twin's API server has listed
 * the Pod in the status of the disruption budget that it has spent, and that version stays in the
 * budget's state even if the site's own status is the effective one.
 *
 * Threads: the writer.  Errors: those of the store; NOMEM (a fault). */
#ifndef SYNC_CORE_ENGINE_TRIAL_SPENT_BUDGET_H
#define SYNC_CORE_ENGINE_TRIAL_SPENT_BUDGET_H

#include "sync/core/ledger/stamper.h"

#define BUDGETS "poddisruptionbudgets"

/* The budgets of the same merge must have been merged already. */
enum err spent_budget_find(struct stamper *stamper, struct space_apply *apply,
			   const struct rules_key *pod, bool *ret_is_found);

#endif
