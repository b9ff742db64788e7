/* SPDX-License-Identifier: Apache-2.0 */
/* Stages, windows, rollback, recovery, holds and absence in combination. */
#include "sync/fleet/plan/delivery_step.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define NOW_MS 1000000

/* How a case differs from a connected site with release "a" that has just answered, and whose open
 * stage allows "b". */
enum difference {
	STAGE_CLOSED = 1 << 0,
	WINDOW_SHUT = 1 << 1,
	FROZEN = 1 << 2,
	ROLLS_BACK = 1 << 3,
	REJECTED = 1 << 4,
	AHEAD = 1 << 5,
	HUB_ON_HOLD = 1 << 6,
	RECOVERING = 1 << 7, /* by a decision, for which the stages have not started again */
	FOREIGN_HOLD = 1 << 8,
	ABSENT = 1 << 9,
	UNANSWERED = 1 << 10,
	PAUSED = 1 << 11,
	BLOCKED = 1 << 12,
	DOWNLOADS = 1 << 13,
	URGENT = 1 << 14,
	ALL_DIFFERENCES = (1 << 15) - 1
};

static struct placement spec;
static struct rollout rollout;
static struct receipt receipt;

static struct delivery_step step_for(unsigned with)
{
	struct step_facts facts = {
		.now_ms = NOW_MS,
		.spec = &spec,
		.rollout = &rollout,
		.receipt = &receipt,
		.is_disconnected = with & ABSENT,
		.is_blocked = with & BLOCKED,
		.rollback = with & ROLLS_BACK ? "c" : NULL,
		.has_rejected = with & REJECTED,
		.is_ahead = with & AHEAD,
		.has_window = with & (WINDOW_SHUT | FROZEN),
		.window = with & WINDOW_SHUT ? WINDOW_CLOSED : WINDOW_OPEN,
		.is_downloading = with & DOWNLOADS,
	};

	if (with & FROZEN)
		facts.window = WINDOW_FROZEN;
	spec = (struct placement){.is_paused = with & PAUSED};
	rollout = (struct rollout){
		.current = "b",
		.sequence = 20,
		.stages = {{.is_open = !(with & STAGE_CLOSED),
			    .passed = "a",
			    .passed_sequence = 10}},
		.lineage = {.held = with & HUB_ON_HOLD ? 20 : 0, .decision.sequence = 20},
	};
	TEXT_SET(rollout.urgent, with & URGENT ? "b" : "");
	receipt = (struct receipt){
		.generation = 3,
		.observed = with & UNANSWERED ? 2 : 3,
		.delivered_generation = 2,
		.asked_ms = NOW_MS,
		.revision = "a",
		.sequence = 10,
		.recovering = with & RECOVERING ? 20 : 0,
		.notes.rejected = with & REJECTED ? 20 : 0,
		.hold = with & FOREIGN_HOLD ? HOLD_UNATTRIBUTED : HOLD_NONE,
	};
	TEXT_SET(receipt.images.download, with & DOWNLOADS ? "b" : "");
	return delivery_step_of(&facts);
}

static void each_wait_has_its_reason(void **state)
{
	static const struct {
		unsigned with;
		enum step_reason reason;
		const char *written; /* the revision, or NULL */
	} cases[] = {
		{0, REASON_DUE, "b"},
		{FOREIGN_HOLD, REASON_DUE, "b"},
		{STAGE_CLOSED, REASON_STAGE, NULL},
		{STAGE_CLOSED | WINDOW_SHUT, REASON_STAGE, NULL},
		{STAGE_CLOSED | URGENT, REASON_STAGE, NULL},
		{WINDOW_SHUT, REASON_WINDOW, NULL},
		{WINDOW_SHUT | URGENT, REASON_DUE, "b"},
		{FROZEN | URGENT, REASON_WINDOW, NULL},
		{REJECTED, REASON_REJECTED, NULL},
		{AHEAD, REASON_AHEAD, NULL},
		{HUB_ON_HOLD, REASON_RESTORED, NULL},
		{RECOVERING, REASON_STAGE, NULL},
		{ABSENT, REASON_ABSENT, NULL},
		{UNANSWERED, REASON_ANSWER, NULL},
		{PAUSED, REASON_PAUSED, NULL},
		{BLOCKED, REASON_BLOCKED, NULL},
		{DOWNLOADS, REASON_IMAGES, NULL},
		{ROLLS_BACK | STAGE_CLOSED | WINDOW_SHUT | HUB_ON_HOLD | FOREIGN_HOLD, REASON_DUE,
		 "c"},
		{ROLLS_BACK | FROZEN, REASON_WINDOW, NULL},
		{ROLLS_BACK | PAUSED, REASON_PAUSED, NULL},
		{ROLLS_BACK | ABSENT, REASON_ABSENT, NULL},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		const struct delivery_step step = step_for(cases[i].with);

		if (step.reason != cases[i].reason ||
		    step.action != (cases[i].written ? STEP_WRITE : STEP_NONE) ||
		    (cases[i].written && strcmp(step.target.revision, cases[i].written) != 0))
			fail_msg("case %zu: action %d, reason %d", i, step.action, step.reason);
	}
}

/* Each obstacle stops a delivery whatever else holds, and nothing else does. */
static void no_feature_overrides_another(void **state)
{
	const unsigned stops_all = FROZEN | AHEAD | ABSENT | UNANSWERED | PAUSED | BLOCKED;
	const unsigned stops_releases =
		STAGE_CLOSED | REJECTED | HUB_ON_HOLD | RECOVERING | DOWNLOADS;

	(void)state;
	for (unsigned with = 0; with <= ALL_DIFFERENCES; with++) {
		const struct delivery_step step = step_for(with);
		bool waits = (with & stops_releases) || ((with & WINDOW_SHUT) && !(with & URGENT));
		bool writes = !(with & stops_all) && ((with & ROLLS_BACK) || !waits);

		if (step.action != (writes ? STEP_WRITE : STEP_NONE) ||
		    (step.reason == REASON_DUE) != writes ||
		    step.takes_turn != (writes && !(with & ROLLS_BACK)) ||
		    (writes && strcmp(step.target.revision, with & ROLLS_BACK ? "c" : "b") != 0))
			fail_msg("differences %#x: action %d, reason %d", with, step.action,
				 step.reason);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_wait_has_its_reason),
		cmocka_unit_test(no_feature_overrides_another),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
