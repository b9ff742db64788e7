/* SPDX-License-Identifier: Apache-2.0 */
/* mistakes.h - switches that remove one guard of the controller's invariants, so that tests can be
 * seen to fail without it.  docs/internals/fleet.md lists the invariants by number.
 *
 * The product has none of them: fleet_mistake() is false unless FLEET_MISTAKES is defined. */
#ifndef SYNC_FLEET_MISTAKES_H
#define SYNC_FLEET_MISTAKES_H

#include <assert.h>
#include <stdlib.h>

#define FLEET_MISTAKE_TABLE(X) \
	X(TWO_OWNERS, 1, "two-owners", "an object of another Placement is delivered too") \
	X(NO_CAS, 2, "no-cas", "an object is written without comparing its revision") \
	X(OLD_ANSWER, 2, "old-answer", "a delivery begins after an answer of any age") \
	X(EARLY_ANSWER, 2, "early-answer", "an answer from before a delivery was due counts") \
	X(NO_ANSWER, 2, "no-answer", "a delivery begins before the site has answered") \
	X(ANY_STAGE, 3, "any-stage", "every site gets the current revision") \
	X(NO_FENCE, 3, "no-fence", "a delivery does not compare the rollout and the Placement") \
	X(NO_RESTART, 3, "no-restart", "a recovery relies on the stages that its backup passed") \
	X(EARLY_RECEIPT, 4, "early-receipt", "the first transaction already names the revision") \
	X(LOST_VALUE, 4, "lost-value", "a returning object keeps the values of a lost release") \
	X(NO_RECEIPT_CAS, 5, "no-receipt-cas", "a receipt is written without comparing it") \
	X(OVERWRITE, 6, "overwrite", "fields that the revision does not change are written") \
	X(PRUNE_UNSELECTED, 7, "prune-unselected", "a site that is not selected is uninstalled") \
	X(PRUNE_UNAPPROVED, 7, "prune-unapproved", "removals need no approval") \
	X(STEP_BACK, 7, "step-back", "a site that changes its stage gets an older revision") \
	X(REMEMBERED, 8, "remembered", "a stage that passed once counts as complete") \
	X(NO_CHECK, 8, "no-check", "a site is ready before it has looked for held changes") \
	X(RECREATE_BY_UID, 9, "recreate-by-uid", "a new UID at the fleet recreates an object") \
	X(RECREATE_UNAPPROVED, 10, "recreate-unapproved", "a recreation needs no approval") \
	X(NO_DOWNLOAD, 11, "no-download", "a site switches as soon as its holders exist") \
	X(NO_LINEAGE, 12, "no-lineage", "no site counts as ahead of a restored hub") \
	X(NEWEST_ONLY, 12, "newest-only", "a new release hides that a site is ahead") \
	X(REPEAT_HOOKS, 12, "repeat-hooks", "the hooks of lost releases are forgotten") \
	X(FOUND_ANSWER, 12, "found-answer", "an answer from a backup of the hub counts") \
	X(ANY_HOUR, 13, "any-hour", "a delivery begins outside the site's window") \
	X(FORGET_REJECTED, 14, "forget-rejected", "a rolled-back site does not count as failed") \
	X(RETRY_REJECTED, 14, "retry-rejected", "a site gets a rejected release again") \
	X(UNDO_MIGRATION, 15, "undo-migration", "a release with a migration is rolled back")

enum fleet_mistake_number {
#define FLEET_MISTAKE_NUMBER(name, invariant, word, text) FLEET_MISTAKE_##name,
	FLEET_MISTAKE_TABLE(FLEET_MISTAKE_NUMBER)
#undef FLEET_MISTAKE_NUMBER
		FLEET_MISTAKE_COUNT
};

/* fleet_assert() checks one of the numbered invariants.  While a guard is removed, it does so only
 * if FLEET_ASSERTS is set, because the simulator must also find each mistake by its effect. */
#ifdef FLEET_MISTAKES
extern unsigned fleet_mistakes; /* one bit for each number; the test program defines it */
#define fleet_mistake(name) ((fleet_mistakes >> FLEET_MISTAKE_##name & 1U) != 0)
#define fleet_assert(holds) assert((holds) || (fleet_mistakes && !getenv("FLEET_ASSERTS")))
#else
#define fleet_assert(holds) assert(holds)
#define fleet_mistake(name) 0
#endif

#endif
