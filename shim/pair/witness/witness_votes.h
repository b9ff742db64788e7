/* SPDX-License-Identifier: Apache-2.0 */
/* witness_votes.h - the witness's record of votes.  For each pair, it stores the latest epoch and
 * the member that holds it, in a file named by the pair's id (two_slot_file.h).
 *
 * The vote for each epoch is granted once.  The witness grants a request if the stored epoch is not
 * above the requester's, and stores the next epoch before it replies.  It repeats its latest vote
 * for the same member, but not for a clone with another nonce.  An epoch that a leader has
 * registered counts as taken.  An unknown pair gets no vote, because a witness that lost its data
 * may have voted before.
 *
 * Several witnesses act as one if they share their storage: see votes_share().
 *
 * Ownership: votes_new(), then votes_free().
 * Threads: any.
 * Errors: a request whose result cannot be stored is refused, with the reason.  The reply to a
 * poll has a text if a vote could not be stored.
 * Limits: VOTES_PAIRS_MAX entries, or the number given to votes_manage(). */
#ifndef SHIM_PAIR_WITNESS_WITNESS_VOTES_H
#define SHIM_PAIR_WITNESS_WITNESS_VOTES_H

#include "shim/base/clock.h"
#include "shim/pair/state.h"

#define VOTES_PAIRS_MAX 10000	     /* where registering needs a credential */
#define VOTES_OPEN_PAIRS_MAX 1000	     /* where any client may register */
#define VOTES_IDLE_MS (24 * 3600 * 1000LL) /* members poll at least every 30 minutes */
#define WITNESS_TEXT_BYTES 200

enum witness_request_kind {
	WITNESS_POLL,	     /* returns the stored epoch */
	WITNESS_VOTE,	     /* requests the vote for the epoch after `epoch` */
	WITNESS_REGISTER,    /* reports that this member leads in `epoch` */
	WITNESS_FORGET = 60, /* the pair has moved to another witness in `epoch` */
};

struct witness_request {
	enum witness_request_kind kind;
	uint8_t pair[PAIR_ID_BYTES];
	uint8_t member;
	uint64_t epoch;
	uint64_t run;	/* REGISTER: from the reply that said UNKNOWN; otherwise ignored */
	uint64_t nonce; /* VOTE: see struct member_record; 0: not sent */
	uint8_t credential[PAIR_CREDENTIAL_BYTES]; /* REGISTER: see witness_token.h; zeroed: none */
	/* Set at the witness, never sent: why this client may not register a new pair, or NULL. */
	const char *registration_refusal;
	/* Likewise: why witness_answer() must change nothing for this client, or NULL. */
	const char *denial;
};

enum witness_reply_kind {
	REPLY_UNKNOWN,
	REPLY_YES,
	REPLY_NO,
	REPLY_REFUSED, /* text says why */
};

struct witness_reply {
	enum witness_reply_kind kind;
	uint64_t epoch; /* the stored epoch */
	/* UNKNOWN: to be sent with the registration; changes at each start, or write to a
	 * backend. */
	uint64_t run;
	char text[WITNESS_TEXT_BYTES];
};

struct votes;

enum err votes_new(const char *directory, struct votes **ret_votes,
		   char problem[PAIR_PROBLEM_BYTES]);
void votes_free(struct votes *votes);

/* Storage that replaces the files.  Entries are named by their paths.  It is called by one thread
 * at a time. */
struct votes_backend {
	/* Appends the entry, or returns KEY_NOT_FOUND. Pass *ret_version to the next write. */
	enum err (*read)(void *context, const char *path, struct buffer *contents,
			 int64_t *ret_version, char problem[PAIR_PROBLEM_BYTES]);
	/* The entry is durable on return.  OVERTAKEN: it has changed since `version`. */
	enum err (*write)(void *context, const char *path, struct bytes contents, int64_t version,
			  char problem[PAIR_PROBLEM_BYTES]);
	void *context;
	/* Whether a write would be accepted, without trying one.  NULL: that is assumed. */
	bool (*check)(void *context, char problem[PAIR_PROBLEM_BYTES]);
};

/* Call it before the first request.  The backend must outlive the votes. */
void votes_share(struct votes *votes, const struct votes_backend *backend);
/* For a witness that owns its directory, before the first request: loads all entries and limits
 * their number.  At the limit, a new pair replaces an entry that holds no vote and either was never
 * used after its registration or has been idle for VOTES_IDLE_MS. */
enum err votes_manage(struct votes *votes, size_t pairs_max, const struct clock *clock,
		      char problem[PAIR_PROBLEM_BYTES]);

struct votes_stats {
	uint64_t pairs;
	uint64_t pairs_max;
	uint64_t evictions;
	uint64_t write_errors;
	bool cannot_store; /* the last write failed, or the next one would */
};

/* Does not wait for a request that is in progress. */
struct votes_stats votes_stats(const struct votes *votes);

/* A vote or a registration is durable when the function returns. */
void votes_answer(struct votes *votes, const struct witness_request *request,
		  struct witness_reply *ret_reply);

#endif
