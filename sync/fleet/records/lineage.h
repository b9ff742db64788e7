/* SPDX-License-Identifier: Apache-2.0 */
/* lineage.h - the releases that this hub has made, and the operator's decision about lost ones.
 *
 * A hub that is restored from a backup has lost its later releases.  A site whose receipt names
 * one of them is "ahead", however many releases follow.  Part of the rollout record.  Pure. */
#ifndef SYNC_FLEET_RECORDS_LINEAGE_H
#define SYNC_FLEET_RECORDS_LINEAGE_H

#include "sync/fleet/records/receipt.h"

#define LINEAGE_MAX 128 /* A lost release that is older than so many others counts as known. */

/* The result of `kedge fleet recover`. */
struct recovery_decision {
	int64_t time_ms;		    /* It covers the releases before this time; 0: none. */
	char revision[REVISION_NAME_BYTES]; /* the release that was current then */
	int64_t sequence;
	int64_t skips_from; /* Sites that have reached this release skip the hooks; 0: none. */
	bool has_restarted; /* the stages, for the sites whose objects it changes */
	int64_t releases[LINEAGE_MAX]; /* as they were then, for sites that return much later */
};

struct fleet_lineage {
	int64_t releases[LINEAGE_MAX]; /* their sequences, the newest first; 0 follows the last */
	int64_t held; /* No site gets a release up to this one before the next decision. */
	struct recovery_decision decision;
};

/* `sequence` is that of the record's current release. */
void lineage_read(const json_t *record, int64_t sequence, struct fleet_lineage *ret_lineage);
/* Adds the lineage to the rollout record.  false: out of memory. */
bool lineage_write(const struct fleet_lineage *lineage, json_t *record);
void lineage_add(struct fleet_lineage *lineage, int64_t sequence);

/* The newest known release up to this sequence.  Before the first one, the result is 1. */
int64_t lineage_known_at(const struct fleet_lineage *lineage, int64_t sequence);
/* The newest release that the site has, or toward which it has taken a step. */
int64_t lineage_reach_of(const struct receipt *receipt);
bool lineage_is_ahead(const struct fleet_lineage *lineage, const struct receipt *receipt);
/* Whether the decision changes the site's objects, and the stages have yet to start again. */
bool lineage_needs_restart(const struct fleet_lineage *lineage, const struct receipt *receipt);

#endif
