/* SPDX-License-Identifier: Apache-2.0 */
/* row_plan.h - decides which rows the repaired log gets, and writes them.
 *
 * Ownership: the caller sets the first six fields of a zeroed plan, and ends with
 * row_plan_fini().  Threads: one. */
#ifndef SHIM_REPAIR_ROW_PLAN_H
#define SHIM_REPAIR_ROW_PLAN_H

#include "shim/repair/donor.h"

#define DONORS_MAX 10 /* the peer or the operator's file, and a week of snapshots */

struct row_plan {
	const struct rebuild_options *options;
	struct remains *own;
	struct check_report *report;
	struct rebuild_outcome *outcome;
	int64_t seen_revision; /* by clients (seen.h) */
	uint64_t seen_cluster_id;

	struct donor donors[DONORS_MAX];
	size_t donor_count;
	struct row *recalled; /* headers from the index of the server (recall.c) */
	size_t recalled_count, recalled_capacity;
	struct index *versions; /* of all rows; NULL if the log needs no repair */
	struct index *dropped;	/* a key loses its rows up to its newest version in here */
	int64_t newly_lost;	/* values that were not placeholders before */
};

/* Raises own->sweeping above all dropped history, and adds the log's losses to the outcome. */
enum err row_plan_make(struct row_plan *plan, char problem[PROBLEM_BYTES]);
enum err row_plan_write(struct row_plan *plan, struct conn *target);
void row_plan_fini(struct row_plan *plan);

/* The steps of row_plan_make(), in row_sources.c and recall.c. */
enum err row_plan_gather(struct row_plan *plan, char problem[PROBLEM_BYTES]);
enum err row_plan_recall(struct row_plan *plan);
enum err row_plan_read(const struct row_plan *plan, const struct row_entry *entry,
		       struct row *ret_row);
/* Adds a finding about a row to the report. */
void row_plan_say(const struct row_plan *plan, const struct row *row, const char *what);

#endif
