/* SPDX-License-Identifier: Apache-2.0 */
/* pair_internal.h - the conductor, as its files share it: pair.c has its life, conduct.c carries
 * out what the rules decide, pair_witness.c talks to the witness.  All on the pair's thread. */
#ifndef SHIM_PAIR_PAIR_INTERNAL_H
#define SHIM_PAIR_PAIR_INTERNAL_H

#include "shim/pair/ancestry.h"
#include "shim/pair/fork.h"
#include "shim/pair/kept_files.h"
#include "shim/pair/pair.h"
#include "shim/pair/reconfigure.h"
#include "shim/pair/telling.h"
#include "shim/pair/witness.h"

#include <pthread.h>
#include <stdatomic.h>

/* At the box that is refused, at the one that refuses it, and at one that leads alone meanwhile. */
#define PAIR_REFUSED \
	"the peer refuses this member, because another machine has joined with the same token or" \
	" has a copy of this disk. Run `kedge pair leave` here. To use this machine instead of" \
	" the other one, join it with a new token from `kedge pair replace`"
#define PAIR_REFUSES \
	"a second machine connected as the peer, with a used token or a copy of the peer's disk," \
	" and was refused. Shut it down. To add a new member, run `kedge pair replace`"
#define PAIR_COPIED \
	"split brain: another machine runs with a copy of this member's disk, and the peer" \
	" follows that machine. Shut down the copy before you restart this member. The copy keeps" \
	" its writes on its own disk"

struct pair {
	struct pair_hooks hooks;
	char *data_dir;
	struct pair_state state;
	struct rules rules;
	struct store *store;
	struct loop *loop;
	struct line *line;
	struct stream *stream;
	bool is_started, is_stopping;
	struct loop_timer tick;

	/* --- conduct.c */
	bool deciding;
	bool is_fatal;	    /* nothing is decided any more: the process is about to end */
	enum pair_role set; /* the store's role, */
	uint64_t set_turn;  /* ... and its turn */
	atomic_int told;    /* enum pair_role: the clients' */
	atomic_bool is_sure;
	bool is_preparing; /* this box leads, and somebody else is not ready for it */
	struct loop_task ready;
	atomic_bool is_ready_posted;
	_Atomic uint64_t ready_turn;
	/* Notes what came after `common`, then moves the head; then clients are answered. */
	struct op jump;
	int64_t common;	  /* the newest revision that the other box surely has; -1: none is due */
	int64_t unnoted;  /* it could not be noted up to here, and the head moves without; else 0 */
	bool has_unnoted; /* ... and has moved: people are told until both have one history */
	struct loop_timer jump_again;
	struct loop_task jumped;
	bool is_jumping;
	struct loop_timer wake;

	struct ancestry ancestry;
	bool must_listen;	 /* see rules_listen_first() */
	unsigned peer_incidents; /* from the peer's latest word */

	struct fork_log fork;
	struct telling telling;
	struct heeding heeding;

	/* --- aside.c */
	struct loop_job saving;
	bool is_saving;
	bool cannot_save; /* the latest attempt failed */
	enum kept_kind save_kind;
	int64_t save_head;
	struct loop_timer save_again;
	enum err save_error;
	char save_problem[STORE_PROBLEM_BYTES];

	/* --- pair_witness.c */
	struct witness_caller *caller; /* NULL: the first box is its own witness */
	struct loop_timer look;
	uint64_t witness_run;  /* that did not know the pair */
	uint64_t witness_turn; /* the highest that it was heard to remember */
	bool wants_to_ask;     /* as soon as the question under way is answered */
	bool wants_to_teach;
	bool wants_to_look;

	struct loop_timer replacing; /* replace.c */
	struct reconfigure reconfigure;

	/* --- room.c */
	struct loop_timer room;
	struct loop_job looking;
	bool is_looking;
	atomic_bool has_room;
	bool stands_back;    /* the wish to stop is for want of room, or for a pause */
	uint64_t eased_turn; /* in which the alarm was looked at */
	struct op lowering;
	atomic_int lowered;
	struct pause {
		struct loop_task begin;
		struct loop_timer timer; /* runs while it lasts */
		atomic_bool is_asked;	 /* since the last look */
		atomic_bool is_posted;
		atomic_bool may;
		unsigned looks, idle_looks;
	} pause;

	pthread_mutex_t lock; /* guards what follows */
	pthread_cond_t left;
	bool is_free; /* nothing is to be given away any more */
	struct pair_status status;
};

/* Until the rules have nothing more to say; from each callback, after it has told them. */
void pair_decide(struct pair *pair);
void pair_on_jumped(struct loop_task *task);
void pair_on_ready(struct loop_task *task);
/* Stores the facts of the rules.  False: that failed, and the process is about to end. */
bool pair_write_facts(struct pair *pair);
void pair_raise_incident(struct pair *pair, enum pair_incident incident);
/* Clears the incidents of this member and, if it is connected, of the peer. */
void pair_acknowledge(struct pair *pair);
void pair_publish_status(struct pair *pair);
void pair_say_problem(struct pair *pair, const char *problem);
void pair_on_twin(void *context, bool is_here); /* of struct line_config, as the next */
void pair_on_unknown(void *context);
void pair_on_control(void *context, uint64_t session, struct buffer *message);

void pair_begin_anew(struct pair *pair, const char *why);
/* What is written is noted, where the other box may write, too. */
void pair_note_apart(struct pair *pair);
/* Appends a token for a new box in place of the other one; or says why not. */
const char *pair_replace(struct pair *pair, struct buffer *token);
/* What was written apart, where it was. */
void pair_set_aside(struct pair *pair);

void pair_room_start(struct pair *pair);
void pair_on_pause(struct loop_task *task);

enum err pair_witness_start(struct pair *pair);
void pair_witness_stop(struct pair *pair);
void pair_witness_ask(struct pair *pair);
void pair_witness_look(struct pair *pair);
void pair_witness_teach(struct pair *pair);

#endif
