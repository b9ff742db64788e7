/* SPDX-License-Identifier: Apache-2.0 */
/* stability.h - whether a site has been ready since its last delivery, and has stayed so.
 *
 * A relapse is a time in which a site that was ready is not.  One replaced Pod causes a relapse,
 * and so does each crash of a broken workload, so only their number tells the two apart.  Pure. */
#ifndef SYNC_FLEET_RECORDS_STABILITY_H
#define SYNC_FLEET_RECORDS_STABILITY_H

#include "sync/fleet/workspace.h"

#define RELAPSES_MAX 3 /* So many in a row fail a site. */

/* All members are numbers, because the receipt stores them in this order. */
struct stability {
	int64_t delivery;   /* the delivered generation with which the site became ready, or 0 */
	int64_t ready_ms;   /* when it did */
	int64_t is_early;   /* The last relapse began during the soak time. */
	int64_t unready_ms; /* when the present relapse began, or 0 */
	int64_t is_scaling; /* A spec changed before that relapse, so it does not count. */
	int64_t specs; /* the sum of the workloads' generations at the last change of readiness */
	int64_t relapses;
	int64_t counted_ms; /* when the last one was counted */
	int64_t recovered_ms;
};

/* A malformed text gives an empty record. */
struct stability stability_read(struct workspace *work, struct bytes text);
struct bytes stability_write(struct workspace *work, const struct stability *stability);
bool stability_equal(const struct stability *a, const struct stability *b);

/* `soak_ms` is 0 outside the soak time. */
void stability_note_relapse(struct stability *stability, int64_t specs, int64_t soak_ms,
			    int64_t now_ms);
void stability_note_recovery(struct stability *stability, int64_t specs, int64_t now_ms);

/* Whether the site has not been ready for long enough since a relapse in the soak time. */
bool stability_is_unsettled(const struct stability *stability, int64_t soak_ms, int64_t now_ms);
bool stability_keeps_failing(const struct stability *stability, int64_t soak_ms, int64_t now_ms);

#endif
