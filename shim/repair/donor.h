/* SPDX-License-Identifier: Apache-2.0 */
/* donor.h - takes rows from a snapshot or from a peer's database, as far as its history is proven
 * to be that of the damaged database.  docs/internals/repair.md explains the proofs.
 *
 * Ownership: donor_open(), then donor_close() after the last use of a row that it gave.
 * Threads: one.  Errors: in `problem`, or in the catalog of the damaged database. */
#ifndef SHIM_REPAIR_DONOR_H
#define SHIM_REPAIR_DONOR_H

#include "shim/repair/rebuild.h"
#include "shim/repair/remains.h"

struct donor {
	struct remains *remains;
	int64_t common;	  /* the histories are identical up to this row */
	bool is_related;  /* it is of the same cluster, and no row contradicts */
	bool is_same_run; /* ... and the server has not restarted since the copy was made */
	bool is_chosen;	  /* by an operator */
};

/* A snapshot in etcd's format is converted in a temporary file in data_dir. */
enum err donor_open(struct donor *donor, const struct rebuild_donor *given, const char *data_dir,
		    const struct remains *own, char problem[PROBLEM_BYTES]);
void donor_close(struct donor *donor);

/* Marks the rows that the donor shows to be replaced or deleted. */
void donor_mark_swept(const struct donor *donor, struct remains *own);
/* Each returns the number of rows that it gave. */
int64_t donor_replace_rows(const struct donor *donor, struct remains *own);
/* Closes gaps if the donor is new enough to know which of their rows still existed. */
int64_t donor_close_gaps(const struct donor *donor, struct remains *own);

#endif
