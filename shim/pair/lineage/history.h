/* SPDX-License-Identifier: Apache-2.0 */
/* history.h - what a member remembers in order to notice a restore: of its own database, of its
 * peer, or of the witness.  It is stored as part of the member's state (state.h).
 *
 * Pure values, no ownership.  Errors: false means no memory, or a malformed record. */
#ifndef SHIM_PAIR_LINEAGE_HISTORY_H
#define SHIM_PAIR_LINEAGE_HISTORY_H

#include "shim/pair/lineage/lineage.h"

struct pair_history {
	/* The database. */
	uint64_t cluster_id; /* 0: not recorded yet */
	bool is_adopting;    /* a full copy is about to replace the database */
	bool is_repairing;   /* a corrupt database was set aside, and the member is still stale */
	int64_t settled;     /* see struct lineage, like the next two */
	int64_t noted_from;
	uint64_t noted_users; /* the revision of the users when `noted_from` was recorded */
	struct lineage_release release;
	/* The jump past deferred writes that may have been lost, until the member is in sync again.
	 * It is recorded before it is made, so the head may still be below `to`.  0: none. */
	struct history_skip {
		int64_t from, to;
	} skip;

	/* Counts changes of struct election_facts.  A peer whose count goes down was restored. */
	uint64_t serial;
	uint64_t peer_serial;
	int64_t peer_had;	/* the newest revision that the peer is known to have stored */
	uint64_t witness_epoch; /* from the witness's latest answer */

	unsigned incidents; /* enum pair_incident; they stay until an operator acknowledges them */
};

/* The record also holds the members of struct election_facts that concern restores. */
bool history_encode(const struct pair_history *history, const struct election_facts *facts,
		    struct buffer *out);
bool history_decode(struct bytes record, struct pair_history *ret_history,
		    struct election_facts *facts);

#endif
