/* SPDX-License-Identifier: Apache-2.0 */
/* telling.h - both boxes went on alone, and meet: what the one wrote that makes way becomes part of
 * the history of the one that leads on.
 *
 *     makes way (telling.c)                          leads on (heeding.c)
 *       answers clients                                answers clients
 *       changes, some at a time ---------------------> takes each in (pair_hooks.merge)
 *       notes what is common again <------------------ durable
 *       ... until next to nothing is left
 *       stands aside: answers nobody
 *       the rest, and its head ----------------------> its head jumps beyond both, so that all
 *       joins <--------------------------------------- clients list anew; takes the rest in
 *
 * A change is a key, what it was when the boxes parted, and what it is (fork.h).  Wherever this is
 * cut off it goes on from there.  Only whether the newest question was heeded may be unknown; who
 * heeds it has it in a record, and finds out which of its changes are new.
 *
 * Who does not know what it wrote apart keeps its database in a file before it joins (aside.c): it
 * had a yes, or is of an older release, like the one that leads on.
 *
 * Threads: the pair's loop; reading is a job of its own.  Internal to the conductor. */
#ifndef SHIM_PAIR_TELLING_H
#define SHIM_PAIR_TELLING_H

#include "shim/net/loop.h"
#include "shim/pair/fork.h"

struct pair;

struct telling {
	enum { TELLS_NOTHING, TELLS_READS, TELLS_WAITS, TELLS_SETTLES, TELLS_CLEANS } stage;
	bool must_clean;  /* there may be records of a time apart that is over */
	bool is_last;	  /* this box stands aside, and has nothing else */
	bool is_told;	  /* all of it */
	unsigned rounds;  /* since it began */
	uint64_t session; /* of the question */
	uint64_t number;  /* no other question ever has it */
	uint64_t noted;	  /* of the newest one whose answer is noted here */
	int64_t fork;
	struct store_reader *reader;
	struct loop_job reading;
	struct arena arena; /* of the question */
	Kedge__Stream__PairApart question;
	struct fork_changes changes;
	struct bytes terms; /* the record of this box (terms.h) */
	enum err e;
	struct op op;
	struct loop_task settled;
	struct loop_timer again;
};

struct heeding {
	bool is_busy;
	uint64_t session;
	Kedge__Stream__PairApart *question;
	struct buffer bytes; /* the same */
	bool has_jumped;
	int64_t apart_from; /* for the writer: rules_apart_from() */
	struct op op;
	struct loop_task done;
	uint64_t next_session; /* of the one that came meanwhile */
	struct buffer next;
};

#define TOLD_NAME BYTES_LITERAL("pair/told")

/* After each decision: does what is due. */
void telling_go_on(struct pair *pair);
void telling_stop(struct pair *pair);
void telling_free(struct telling *telling); /* after the loop has ended */
void heeding_free(struct heeding *heeding);

/* For LINE_APART. */
void telling_hear(void *context, uint64_t session, struct buffer *message);
void telling_heed_answer(struct pair *pair, uint64_t session,
			 const Kedge__Stream__PairApart *answer);
void heeding_take(struct pair *pair, uint64_t session, struct buffer *message);
enum err telling_say(struct pair *pair, uint64_t session, const Kedge__Stream__PairApart *words);

#endif
