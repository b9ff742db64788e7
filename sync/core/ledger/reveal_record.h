/* SPDX-License-Identifier: Apache-2.0 */
/* reveal_record.h - everything that a server needs to finish the merge of a full resync without
 * its peer (sync/core/engine/resync/reveal.h).
 *
 * The record exists from the first commit of that merge until the last one.  Its name is among
 * those of the peers' records.  Releases up to 0.5.0 cannot decode it as one, so they stop sync
 * instead of using a half-merged state.
 *
 * Ownership: zeroed memory .. reveal_record_fini().  Errors: DAMAGED (a fault) for a record that
 * cannot be decoded, and those of the store. */
#ifndef SYNC_CORE_LEDGER_REVEAL_RECORD_H
#define SYNC_CORE_LEDGER_REVEAL_RECORD_H

#include "sync/core/ledger/records.h"

#define REVEAL_REASON_BYTES 256

struct reveal_record {
	enum group group;
	struct actor self;   /* this server, when the merge began */
	struct site cluster; /* its cluster ID at that time */
	struct actor peer;
	struct vector vector; /* the peer's, at its pinned revision */
	int64_t cursor;	      /* that revision, or 0 if windows from the peer continue anyway */
	bool from_hub;
	bool sets_barrier;
	bool rolls_back;
	bool knows_deletes; /* This field and the next are a struct readmission. */
	int64_t acked;
	char namespaces[COVER_BYTES_MAX + 1]; /* that the peer replicates */
	struct vector backlog;		      /* This field and the next are for a struct gating. */
	char after_cut[REVEAL_REASON_BYTES];
};

void reveal_record_fini(struct reveal_record *record);
/* Runs on the writer. */
enum err reveal_record_put(struct space_apply *apply, const struct reveal_record *record);
/* Fills a zeroed record, which the caller must end after an error too. */
enum err reveal_record_load(struct reveal_record *record, struct space_reader *reader,
			    bool *ret_found);

#endif
