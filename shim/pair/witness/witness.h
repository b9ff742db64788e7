/* SPDX-License-Identifier: Apache-2.0 */
/* witness.h - the witness protocol: one request and one reply on each TLS connection.
 *
 *     size, 2 bytes | WitnessQuestion          ->
 *                                           <- size, 2 bytes | WitnessAnswer, then close
 *
 * A member identifies the witness by the fingerprint of its key, which `kedge pair create`
 * recorded.  A pair is identified by 16 random bytes that only its members know.  A witness may
 * require a token to register a new pair (witness_token.h).
 *
 * Threads: witness_ask() blocks, and may be called from any thread.  A witness_client runs it on a
 * separate thread. */
#ifndef SHIM_PAIR_WITNESS_WITNESS_H
#define SHIM_PAIR_WITNESS_WITNESS_H

#include "shim/net/loop.h"
#include "shim/pair/witness/witness_votes.h"

#include <stdatomic.h>

#define WITNESS_WAIT_MS 1000
#define WITNESS_MESSAGE_BYTES_MAX 1024

/* An alternative to a direct TLS connection.  Sends a WitnessQuestion, and appends the
 * WitnessAnswer.  An attempt lasts longer than WITNESS_WAIT_MS only until must_hurry, which may be
 * NULL, is true.  Any thread. */
typedef bool witness_route_fn(void *context, struct bytes request, const atomic_bool *must_hurry,
			      struct buffer *answer, char problem[PAIR_PROBLEM_BYTES]);

struct witness_endpoint {
	char address[PAIR_ADDRESS_BYTES];   /* host:port */
	uint8_t key[KEY_FINGERPRINT_BYTES]; /* zeroed: accept any key, and store it here */
	witness_route_fn *route;	    /* NULL: connect to `address` */
	void *route_context;
	const atomic_bool *must_hurry; /* for the route */
};

/* False: the witness did not reply or has another key, and problem[] says why. */
bool witness_ask(struct witness_endpoint *witness, const struct witness_request *request,
		 struct witness_reply *ret_reply, char problem[PAIR_PROBLEM_BYTES]);

/* --- asynchronous requests -------------------------------------------------------------------- */

struct witness_client;

/* Called on the loop.  If reply is NULL, the request failed, and `problem` says why. */
typedef void witness_answered_fn(void *context, const struct witness_request *request,
				 const struct witness_reply *reply, const char *problem);

enum err witness_client_new(struct loop *loop, const struct witness_endpoint *witness,
			    witness_answered_fn *on_answer, void *context,
			    struct witness_client **ret_client);
/* Returns false while another request is in progress. */
bool witness_client_ask(struct witness_client *client, const struct witness_request *request);
/* The request in progress stops waiting for a slow route.  Its callback still follows. */
void witness_client_hurry(struct witness_client *client);
/* No callback follows.  Call it on the loop, which must run its posted tasks before it is freed. */
void witness_client_free(struct witness_client *client);

/* --- the witness's side ----------------------------------------------------------------------- */

/* False: the bytes are not a WitnessQuestion. */
bool witness_decode(struct bytes bytes, struct witness_request *ret_request);
/* Appends the WitnessAnswer, and logs votes and registrations. Waits for the disk. */
bool witness_answer(struct votes *votes, const struct witness_request *request,
		    struct buffer *answer, enum witness_reply_kind *ret_kind);

struct witness_config {
	const char *listen; /* HOST:PORT */
	const char *data_dir;
	const char *token_file;	  /* created if missing; NULL: any client may register a pair */
	const char *metrics_urls; /* comma-separated http URLs, or NULL */
	void (*on_ready)(void);	  /* called when the ports are open; may be NULL */
};

/* `kedge witness`: serves until the process ends. Returns only when it cannot start. */
void witness_serve(const struct witness_config *config, char problem[PAIR_PROBLEM_BYTES]);

#endif
