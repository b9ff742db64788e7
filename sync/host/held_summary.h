/* SPDX-License-Identifier: Apache-2.0 */
/* held_summary.h - one line about a site's held changes or lost edits, for the status and metrics.
 *
 * The texts have only printable ASCII characters, and no double quotes, backticks or backslashes.
 * They are therefore safe in a metric's label, and cannot pose as a command in a message. */
#ifndef SYNC_HOST_HELD_SUMMARY_H
#define SYNC_HOST_HELD_SUMMARY_H

#include "shim/output/out.h"
#include "sync/core/engine/engine.h"

struct held_summary {
	int64_t count;
	int64_t reported_ms;
	/* The next fields describe the oldest set.  The key is empty if only the count is known. */
	int64_t set_count;
	char key[128];
	char reason[24];
	char why[200];
};

void held_summary_of(const struct engine *engine, struct held_summary *ret_summary);

/* These write and read the member "site-holds" of a site's status row. */
void held_summary_put(const struct engine *engine, struct out *out);
void held_summary_read(const json_t *row, struct held_summary *ret_summary);

/* The same three functions for the lost edits of a site, in the member "lost-edits". */
void lost_summary_of(const struct conflict_counts *counts, struct lost_summary *ret_summary);
void lost_summary_put(const struct conflict_counts *counts, struct out *out);
void lost_summary_read(const json_t *row, struct lost_summary *ret_summary);

#endif
