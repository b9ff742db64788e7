/* SPDX-License-Identifier: Apache-2.0 */
/* register.h - what a witness remembers of pairs: for each a number and a name, in a file of its
 * own (slots.h), named by the pair's id.
 *
 * It gives each turn once: yes when the number it remembers is not above the asker's turn, or is
 * its own last yes to the same box, and not to another machine with a copy of that; then it has
 * noted the next turn before it answers.  A turn that it was taught is taken.  A pair that it does
 * not know gets no yes: an emptied or restored witness may have said one before it forgot.
 *
 * Several witnesses are one where they share their notes: register_share().
 *
 * Ownership: register_new() .. register_free().  Threads: any.
 * Errors: a question that cannot be noted is refused, with a word on why.
 * Limits: REGISTER_PAIRS_MAX entries, or the number given to register_manage(). */
#ifndef SHIM_PAIR_REGISTER_H
#define SHIM_PAIR_REGISTER_H

#include "shim/base/clock.h"
#include "shim/pair/state.h"

#define REGISTER_PAIRS_MAX 10000	     /* where registering needs a credential */
#define REGISTER_OPEN_PAIRS_MAX 1000	     /* where any client may register */
#define REGISTER_IDLE_MS (24 * 3600 * 1000LL) /* members poll at least every 30 s */
#define WITNESS_TEXT_BYTES 200

enum question_kind {
	QUESTION_LOOK,	      /* is it there, and does it know the pair? */
	QUESTION_ASK,	      /* may this box go on alone, in the turn after this one? */
	QUESTION_TEACH,	      /* this box leads, in this turn */
	QUESTION_FORGET = 60, /* the pair has moved to another witness in this turn */
};

struct question {
	enum question_kind kind;
	uint8_t pair[PAIR_ID_BYTES];
	uint8_t box;
	uint64_t turn;
	uint64_t run;	/* TEACH: of the answer that said UNKNOWN; else void */
	uint64_t asker; /* ASK: see struct pair_box; 0: not said */
	uint8_t credential[PAIR_CREDENTIAL_BYTES]; /* TEACH: see witness_token.h; zeroed: none */
	/* Set at the witness, never sent: why this client may not register a new pair, or NULL. */
	const char *registration_refusal;
};

enum answer_kind {
	REPLY_UNKNOWN,
	REPLY_YES,
	REPLY_NO,
	REPLY_REFUSED, /* text says why */
};

struct reply {
	enum answer_kind kind;
	uint64_t turn; /* that is remembered */
	uint64_t run; /* UNKNOWN: for a lesson; another one after each start, or write to a shelf */
	char text[WITNESS_TEXT_BYTES];
};

struct register_book;

enum err register_new(const char *folder, struct register_book **ret_book,
		      char problem[PAIR_PROBLEM_BYTES]);
void register_free(struct register_book *book);

/* Keeps notes by the paths that they would have as files.  One thread at a time calls it. */
struct register_shelf {
	/* Appends what is there; KEY_NOT_FOUND: nothing.  ret_version: for the next write. */
	enum err (*read)(void *context, const char *path, struct buffer *contents,
			 int64_t *ret_version, char problem[PAIR_PROBLEM_BYTES]);
	/* Durable when it returns; OVERTAKEN: somebody wrote since that version. */
	enum err (*write)(void *context, const char *path, struct bytes contents, int64_t version,
			  char problem[PAIR_PROBLEM_BYTES]);
	void *context;
};

/* Before the first question; the shelf outlives the book. */
void register_share(struct register_book *book, const struct register_shelf *shelf);
/* For a register that owns its directory, before the first question: loads all entries and limits
 * their number. When the register is full, a new pair replaces an entry that holds no vote and
 * either was never used after its registration or has been idle for REGISTER_IDLE_MS. */
enum err register_manage(struct register_book *book, size_t pairs_max, const struct clock *clock,
			 char problem[PAIR_PROBLEM_BYTES]);

struct register_stats {
	uint64_t pairs;
	uint64_t pairs_max;
	uint64_t evictions;
	uint64_t write_errors;
	bool last_write_failed;
};

/* Does not wait for a question that is being answered. */
struct register_stats register_stats(const struct register_book *book);

/* What it promises is on the disk when it returns. */
void register_answer(struct register_book *book, const struct question *question,
		     struct reply *ret_reply);

#endif
