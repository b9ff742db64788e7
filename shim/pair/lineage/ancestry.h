/* SPDX-License-Identifier: Apache-2.0 */
/* ancestry.h - the running member's side of lineage.h: checks the database at the start, describes
 * it to the peer, and notices a peer that was restored.
 *
 * Threads: the pair's loop, or its owner before the loop starts.  Internal to the pair. */
#ifndef SHIM_PAIR_ANCESTRY_H
#define SHIM_PAIR_ANCESTRY_H

#include "shim/pair/word.h"

struct pair;

struct ancestry {
	struct lineage own;  /* as it was sent to the peer */
	uint64_t own_number; /* of the word that `own` belongs to; 0: there is none */
	struct lineage peer;
	uint64_t peer_number;
	int64_t untermed_from; /* the revisions from this one on belong to no term; 0: none do */
};

/* Before a full copy replaces the database. */
enum err ancestry_before_adoption(struct pair *pair, char problem[PAIR_PROBLEM_BYTES]);
/* After stream_open() and before rules_init(): corrects the member's facts if its database is not
 * the one that the facts are about. */
enum err ancestry_check_database(struct pair *pair, char problem[PAIR_PROBLEM_BYTES]);

/* Reads the terms, the head and the other properties of the database as they are now. */
void ancestry_read(struct pair *pair, struct lineage *ret_lineage);
/* Adds the lineage to a word that is about to be sent. */
void ancestry_describe(struct pair *pair, struct word_message *message);
/* After rules_heard(). */
void ancestry_hear(struct pair *pair, const struct word_message *message);
/* Before each step of the rules: gives them the comparison of both lineages. */
void ancestry_compare(struct pair *pair);
/* The leader has merged some of this member's changes.  False: the state cannot be written. */
bool ancestry_note_merge(struct pair *pair, uint64_t term_mark, int64_t revision);
/* Remembers what the peer is known to have stored. */
void ancestry_note_peer(struct pair *pair);
/* Before the state is written, while it still holds the previous facts. */
void ancestry_record(struct pair *pair);

#endif
