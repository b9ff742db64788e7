/* SPDX-License-Identifier: Apache-2.0 */
/* report_pace.h - decides when a machine sends its report.  docs/internals/sync-protocol.md lists
 * the intervals.
 *
 * Pure values.  Times are seconds since the boot, so the date does not matter. */
#ifndef DEPLOY_MACHINE_DOCTOR_REPORT_PACE_H
#define DEPLOY_MACHINE_DOCTOR_REPORT_PACE_H

#include "sync/host/join_call.h"

/* What one run of the sender passes to the next.  It is zeroed at first. */
struct report_pace {
	uint64_t digest;   /* of the report that the hub has; 0: unknown */
	uint64_t problems; /* that were sent since the budget for changes was last full */
	int64_t called_s;
	int64_t retry_s;  /* the end of the back-off after a failure */
	int64_t budget_s; /* when the budget for changes is full again */
	int64_t unreachable_calls;
	int64_t refused_calls;
	int64_t waiting_calls;
};

struct report_occasion {
	int64_t now_s;
	uint64_t digest;
	uint64_t critical; /* these two are from machine_report_findings_mask() */
	uint64_t warnings;
	bool is_metered;
	bool is_waiting; /* for a promotion */
};

/* The time after which an unchanged report is sent again. */
int64_t report_pace_repeat_s(const struct report_occasion *occasion);
bool report_pace_is_due(const struct report_pace *pace, const struct report_occasion *occasion);
void report_pace_note(struct report_pace *pace, const struct report_occasion *occasion,
		      enum report_outcome outcome);

#endif
