/* SPDX-License-Identifier: Apache-2.0 */
/* write_evidence.h - finds the writes of a server that a repaired database no longer has.
 *
 * A write has survived if a row has its revision, or if a state has its dot.  The rows of a key
 * whose value is lost do not count, because sync never sends such a key.
 *
 * A write that has no row must still not return if a client has removed its object or its field.  A
 * deletion names the births that it has ended, so they count as surviving.  Other removals, and a
 * compaction, leave only a range of revisions in which such a write may lie.  Those revisions stay
 * in the vector as doubted, so their writes are listed if they return
 * (sync/core/ledger/loss_record.h).
 *
 * Ownership: zeroed memory .. revision_list_fini().  Threads: one.  Errors: NOMEM (a fault). */
#ifndef SHIM_APP_REPAIR_WRITE_EVIDENCE_H
#define SHIM_APP_REPAIR_WRITE_EVIDENCE_H

#include "sync/core/causal/vector.h"

/* Each gap stays in the vectors of both peers, and takes up to 12 bytes in every handshake. */
#define WRITE_GAPS_MAX 1024

/* Revisions in any order.  Unlike a revset, it has no limit, and adding one takes constant time. */
struct revision_list {
	struct interval *runs;
	size_t count;
	size_t capacity;
};

enum err revision_list_add(struct revision_list *list, int64_t revision);
/* Adds nothing if the run is empty. */
enum err revision_list_add_run(struct revision_list *list, struct interval run);
/* Appends `from`, and empties it. */
enum err revision_list_move(struct revision_list *into, struct revision_list *from);
/* Sorts the list, and joins runs that touch. */
void revision_list_sort(struct revision_list *list);
void revision_list_fini(struct revision_list *list);

/* What the surviving rows show of one space. */
struct write_evidence {
	struct revision_list dots; /* of this server in states, unless the row has that revision */
	struct revision_list unreadable; /* the writes of keys whose values are lost */
	struct revision_list removed;	 /* may include writes whose effects a client has removed */
};

void write_evidence_fini(struct write_evidence *evidence);

/* Adds to `lost` the candidates that neither sorted list has.  If those form more
 * than WRITE_GAPS_MAX gaps, it leaves out the oldest. */
enum err write_evidence_find_lost(const struct revision_list *rows,
				  const struct revision_list *dots, const struct vector *candidates,
				  struct vector *lost);

#endif
