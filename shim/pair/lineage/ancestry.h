/* SPDX-License-Identifier: Apache-2.0 */
/* ancestry.h - the running member's side of lineage.h: checks the database at the start, describes
 * it to the peer, and notices a peer that was restored.
 *
 * Threads: the pair's loop, or its owner before the loop starts.  Internal to shim/pair. */
#ifndef SHIM_PAIR_LINEAGE_ANCESTRY_H
#define SHIM_PAIR_LINEAGE_ANCESTRY_H

#include "shim/pair/election/peer_state.h"

#define ANCESTRY_USERS_NAME BYTES_LITERAL("users") /* USERS_RECORD of shim/auth/users.h */

struct pair_core;

struct ancestry {
	enum err read_error; /* of the latest attempt to read the lineage */
	struct lineage own;  /* as it was sent to the peer */
	uint64_t own_number; /* of the announced state that `own` belongs to; 0: there is none */
	struct lineage peer;
	uint64_t peer_number;
	bool has_peer_yielded; /* see struct peer_state_message */
	int64_t untermed_from; /* the revisions from this one on belong to no term; 0: none do */
};

/* Before a full copy replaces the database. */
enum err ancestry_before_adoption(struct pair_core *core, char problem[PAIR_PROBLEM_BYTES]);
/* After replication_open() and before election_init(): corrects the member's facts if its database
 * is not the one that the facts are about. */
enum err ancestry_check_database(struct pair_core *core, char problem[PAIR_PROBLEM_BYTES]);

/* Reads the terms, the head and the other properties of the database as they are now. */
void ancestry_read(struct pair_core *core, struct lineage *ret_lineage);
/* Adds the lineage to a state that is about to be sent. */
void ancestry_describe(struct pair_core *core, struct peer_state_message *message);
/* After election_received(). */
void ancestry_receive(struct pair_core *core, const struct peer_state_message *message);
/* Before each step of the election: gives it the comparison of both lineages. */
void ancestry_compare(struct pair_core *core);
/* The leader has merged some of this member's changes.  The caller then writes the state. */
void ancestry_note_merge(struct pair_core *core, uint64_t term_mark, int64_t revision);
/* Remembers what the peer is known to have stored. */
void ancestry_note_peer(struct pair_core *core);
/* Before the state is written, while it still holds the previous facts. */
void ancestry_record(struct pair_core *core);
/* The same at a clean shutdown. */
void ancestry_record_tip(struct pair_core *core);

uint64_t ancestry_users_revision(struct bytes record);

#endif
