/* SPDX-License-Identifier: Apache-2.0 */
/* witness.h - a box and its witness: one question, one answer, over TLS.
 *
 *     size, 2 bytes | WitnessQuestion          ->
 *                                           <- size, 2 bytes | WitnessAnswer, then the end
 *
 * The box knows the witness by the fingerprint of its key, which `kedge pair create` took down.
 * A pair is identified by 16 random bytes that only its members know. A witness may require a token
 * to register a new pair (witness_token.h).
 *
 * Threads: witness_ask() from any, and it waits; a caller has a thread for that. */
#ifndef SHIM_PAIR_WITNESS_H
#define SHIM_PAIR_WITNESS_H

#include "shim/net/loop.h"
#include "shim/pair/register.h"

#define WITNESS_WAIT_MS 1000
#define WITNESS_MESSAGE_BYTES_MAX 1024

/* Another way there than TLS to the address: takes a WitnessQuestion, and appends the WitnessAnswer
 * that came within WITNESS_WAIT_MS or so.  Any thread. */
typedef bool witness_way_fn(void *context, struct bytes question, struct buffer *answer,
			    char problem[PAIR_PROBLEM_BYTES]);

struct witness_at {
	char address[PAIR_ADDRESS_BYTES];   /* host:port */
	uint8_t key[BOX_FINGERPRINT_BYTES]; /* zeroed: whoever answers, whose key is written here */
	witness_way_fn *way;		    /* NULL: by the two above */
	void *way_context;
};

/* False: nobody answers there who is the witness, with a word on why. */
bool witness_ask(struct witness_at *witness, const struct question *question,
		 struct reply *ret_reply, char problem[PAIR_PROBLEM_BYTES]);

/* --- the same without waiting ----------------------------------------------------------------- */

struct witness_caller;

/* Called on the loop.  reply NULL: nobody answered, and problem says why. */
typedef void witness_answered_fn(void *context, const struct question *question,
				 const struct reply *reply, const char *problem);

enum err witness_caller_new(struct loop *loop, const struct witness_at *witness,
			    witness_answered_fn *on_answer, void *context,
			    struct witness_caller **ret_caller);
/* One question at a time: false while another is under way. */
bool witness_caller_ask(struct witness_caller *caller, const struct question *question);
/* On the loop, which runs what was posted before it is freed; no answer comes any more. */
void witness_caller_free(struct witness_caller *caller);

/* --- the other end ---------------------------------------------------------------------------- */

/* False: the bytes are not a WitnessQuestion. */
bool witness_decode(struct bytes bytes, struct question *ret_question);
/* Appends the WitnessAnswer, and logs votes and registrations. Waits for the disk. */
bool witness_answer(struct register_book *book, const struct question *question,
		    struct buffer *answer, enum answer_kind *ret_kind);

struct witness_config {
	const char *listen; /* HOST:PORT */
	const char *data_dir;
	const char *token_file;	  /* created if missing; NULL: any client may register a pair */
	const char *metrics_urls; /* comma-separated http URLs, or NULL */
};

/* `kedge witness`: serves until the process ends. Returns only when it cannot start. */
void witness_serve(const struct witness_config *config, char problem[PAIR_PROBLEM_BYTES]);

#endif
