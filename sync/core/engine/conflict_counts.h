/* SPDX-License-Identifier: Apache-2.0 */
/* conflict_counts.h - how many conflicts, held changes and lost edits an engine has. */
#ifndef SYNC_CORE_ENGINE_CONFLICT_COUNTS_H
#define SYNC_CORE_ENGINE_CONFLICT_COUNTS_H

#include <stdint.h>

struct lost_summary { /* the keys with a lost edit that nobody has acknowledged */
	int64_t count;
	int64_t since_ms; /* the date of the oldest loss */
	char key[256];	  /* of that loss, without the registry prefix; it may be truncated */
};

struct conflict_counts {
	int64_t open;	    /* keys with siblings that somebody should look at */
	int64_t quiet;	    /* ... that nobody needs to */
	int64_t held;	    /* keys that are merged and not shown */
	int64_t deletes;    /* ... of them those that wait because deleting them takes much along */
	int64_t oversized;  /* ... and those that are too large for the hub's etcd */
	int64_t unsendable; /* ... and those whose value at the hub is too large to be sent */
	int64_t mismatched; /* ... and those that differ at the peer because of damage */
	uint64_t closed;    /* siblings that went to the journal since the start */
	struct lost_summary lost;
	uint64_t lost_digest; /* of the table of lost edits */
	int64_t unreviewed;   /* records of siblings that conflict_review.h has to visit */
};

#endif
