/* SPDX-License-Identifier: Apache-2.0 */
/* pair.h - the conductor: does what the rules decide (rules.h), with the file, the line to the
 * other box, the witness and the store.
 *
 *     pair_open() -> store_open() with pair_consent(), pair_stamp() -> pair_link()
 *                 -> store_start() -> pair_start()
 *     pair_leave() -> store_stop() -> pair_close() -> store_close()
 *
 * It has a loop and a thread of its own, so that a disk that hangs while the state is written holds
 * up no client, and is silence to the other box.  A folder that is in no pair has none of this:
 * pair_open() gives NULL, which all else accepts.
 * Threads: the functions of this picture from one, the rest from any.
 * Errors: what only a restart can mend is told by the hooks. */
#ifndef SHIM_PAIR_PAIR_H
#define SHIM_PAIR_PAIR_H

#include "shim/pair/state.h"
#include "shim/pair/stream.h"
#include "shim/pair/witness.h"

#define PAIR_LEAVE_MS 3000
/* Half of LINE_STALLED_MS: an address takes its time to move, and is to be there when the other box
 * goes on.  Who leads does not depend on it. */
#define PAIR_STALLED_MS 1000
#define PAIR_HUB "hub" /* as the witness's address: the hub whose site the pair is */

struct pair;

/* What the other box wrote of a key while both were alone. */
struct pair_change {
	struct bytes key;
	bool was; /* when they parted */
	struct bytes before;
	bool is;
	struct bytes after;
	int64_t lease;
	struct bytes before_meta; /* what sync knew of the key, beside these values */
	struct bytes after_meta;
};

/* Called on the pair's own thread. */
struct pair_hooks {
	/* pair_role() gives something else now, or the session is another. */
	void (*on_change)(void *context);
	/* This box has another part in the pair, or the turn has changed.  True: it leads, and
	 * clients wait until pair_ready().  unsure: the other box may lead, too.  May be NULL, as
	 * the next. */
	bool (*on_role)(void *context, enum pair_role role, uint64_t turn, bool unsure);
	/* Before this box goes on by a person's word alone: the other one may, too. */
	void (*on_unsure)(void *context);
	/* The process is to begin anew: what is on the disk decides, or a copy is to be adopted. */
	void (*on_begin_anew)(void *context, const char *why);
	/* The state cannot be written: the process must end. */
	void (*on_fault)(void *context, enum err e);
	void (*on_tick)(void *context); /* each second; NULL: nobody needs it */
	/* On the store's writer: makes the change part of what is here.  An error undoes it, and it
	 * comes again. */
	enum err (*merge)(void *context, struct apply *apply, const struct pair_change *change);
	witness_way_fn *ask_hub;      /* the way to the witness PAIR_HUB */
	struct line_receiver forward; /* for LINE_FORWARD */
	struct line_receiver papers;  /* for LINE_PAPERS */
	void *context;
};

bool pair_is_here(const char *data_dir); /* whether this folder is in a pair */
/* Adopts a full copy that waits, then reads the state.  *ret_pair is NULL where there is none. */
enum err pair_open(const char *data_dir, const struct pair_hooks *hooks, struct pair **ret_pair,
		   char problem[PAIR_PROBLEM_BYTES]);
struct store_consent pair_consent(struct pair *pair); /* zeroed for NULL */
/* The store's hook, with `inner` behind it; for NULL that itself. */
struct store_stamp pair_stamp(struct pair *pair, const struct store_stamp *inner);
/* Listens for the other box. */
enum err pair_link(struct pair *pair, struct store *store, char problem[PAIR_PROBLEM_BYTES]);
enum err pair_start(struct pair *pair); /* from here on it may lead or follow */

void pair_ready(struct pair *pair, uint64_t turn); /* see on_role() */
uint64_t pair_number(const struct pair *pair);	   /* the same at both boxes, and never 0 */
uint8_t pair_box(const struct pair *pair);	   /* 0: the first, 1: the second */

/* The process is about to end: gives its right to the other box, and waits until that has it, or
 * for PAIR_LEAVE_MS.  The store still works. */
void pair_leave(struct pair *pair);
void pair_stop(struct pair *pair);  /* no hook is called any more */
void pair_close(struct pair *pair); /* after the store was stopped */

/* What clients may be told: leads only when the head has jumped, where it must. */
enum pair_role pair_role(const struct pair *pair);
/* What the store shows counts.  After a start it may show a group that nobody was answered and that
 * the other box went on without: until this box leads, or follows. */
bool pair_is_sure(const struct pair *pair);
/* A commit has waited for this box's own disk for PAIR_STALLED_MS, and still does. */
bool pair_is_stalled(const struct pair *pair);
/* The writer is to defragment, and would hold up both boxes: this one leaves the work to the other.
 * True when it has, or there is nobody to do it.  To be asked each 50 ms until then; the box comes
 * back when nobody asks, and nothing is defragmented any more. */
bool pair_may_pause(struct pair *pair);
struct line *pair_line(struct pair *pair);

/* --- for people ------------------------------------------------------------------------------- */

struct pair_status {
	uint8_t box;
	char witness[PAIR_ADDRESS_BYTES]; /* "": the first box is its own */
	bool is_available;		  /* the policy; else it is `safe` */
	enum pair_role role;
	struct pair_facts facts;
	struct pair_word other; /* number 0: it is not here */
	struct line_state line;
	struct stream_state stream;
	int64_t witness_ms; /* the witness answered last, by a clock that is not set; 0: never */
	char witness_problem[PAIR_PROBLEM_BYTES];
	char event[200]; /* the last change of a role, in words */
	int64_t event_ms;
	bool is_behind;		/* see rules_is_behind() */
	uint64_t witness_epoch; /* from the witness's latest answer; 0: there is none */
	struct kinship kin;	/* while the members decide which of them leads */
	bool cannot_save;   /* the member waits, because it cannot save its database to a file */
	unsigned incidents; /* enum pair_incident: not acknowledged yet */
	unsigned peer_incidents;	  /* the same, as the peer last reported them */
	char problem[PAIR_PROBLEM_BYTES]; /* what somebody must look at; "": nothing */
};

/* Without the line's state; from any thread, and at once. */
void pair_peek(struct pair *pair, struct pair_status *ret_status);

/* A person's wish, or none, and then how it is.  done() comes on the pair's thread, with NULL or
 * why the wish is not granted (rules_wish()). */
struct pair_asked {
	struct loop_task task;
	struct pair *pair;
	enum pair_wish wish;
	struct buffer *token; /* not NULL: a new box is invited, and this is for it */
	bool is_dry_run;      /* only find out whether the wish would be granted */
	bool needs_sync;      /* refuse the wish with pair_refusal_behind if the member is behind */
	bool acknowledges;    /* clear the incidents of both members */
	struct pair_status before, status;
	void (*done)(struct pair_asked *asked, const char *why_not);
};
extern const char pair_refusal_behind[];
void pair_ask(struct pair *pair, struct pair_asked *asked);

#endif
