/* SPDX-License-Identifier: Apache-2.0 */
/* lineage.h - compares the histories of two databases.
 *
 * Revisions and epochs do not show which database is newer: a member that was restored from an
 * image hands out the same numbers again.  Terms do show it (terms.h), because every term has a
 * random mark.  Two histories are equal up to the end of the newest term that both contain.
 * Whatever a member has beyond that point is its surplus:
 *
 *     first member     | term 1 | term 2 ........ |
 *     second member    | term 1 | term 2 .. | term 3 |
 *                                           ^ common revision
 *
 * A member sends its lineage to its peer while it waits or leads alone.  Both members compare the
 * same two lineages, so both reach the same result.
 *
 * Pure values, no ownership.  Errors: false means no memory, or a malformed message. */
#ifndef SHIM_PAIR_LINEAGE_LINEAGE_H
#define SHIM_PAIR_LINEAGE_LINEAGE_H

#include "shim/pair/election/election.h"
#include "shim/pair/replication/terms.h"

/* Permission to replace a database although the replacement does not descend from it. */
struct lineage_release {
	int64_t at; /* the revisions up to this one are safe elsewhere; 0: none are */
	/* The peer has merged changes of this member.  It still has them if its history contains
	 * this revision of the term with this mark.  Mark 0: the peer does not matter. */
	uint64_t merged_term;
	int64_t merged_head;
};

struct lineage {
	struct terms terms;
	uint64_t cluster_id;
	int64_t head;		 /* the newest revision on the disk */
	int64_t settled;	 /* clients may have been told about revisions up to this one */
	int64_t noted_from;	 /* changes after this revision can be merged; 0: none can */
	uint64_t users_revision; /* users and roles change without a revision of the store */
	struct lineage_release release;
	bool is_leading;      /* the running process writes the newest term, so `head` grows */
	bool has_restarted;   /* the running process has neither begun a term nor been in sync */
	bool is_unreplicated; /* the newest change may have been acknowledged without the peer */
	bool is_stale;	      /* see struct election_facts, like the next */
	bool is_chosen;
	bool is_set_aside; /* the member already knows that its surplus must be merged or kept */
};

/* The newest revision up to which both histories are equal; -1: they share no known term. */
int64_t lineage_common(const struct lineage *a, const struct lineage *b);
struct lineage_comparison lineage_compare(const struct lineage *own, const struct lineage *peer);

bool lineage_encode(const struct lineage *lineage, struct buffer *out);
bool lineage_decode(struct bytes message, struct lineage *ret_lineage);

#endif
