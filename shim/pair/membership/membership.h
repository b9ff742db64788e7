/* SPDX-License-Identifier: Apache-2.0 */
/* membership.h - who belongs to a pair: makes and removes DATA_DIR/pair/state.
 *
 * The first box makes the keys of both: so each knows the other's from the beginning, and no port
 * has to take in strangers.  The second one's goes with the token.
 * Threads: any.  Errors: a word for people in problem[]. */
#ifndef SHIM_PAIR_MEMBERSHIP_H
#define SHIM_PAIR_MEMBERSHIP_H

#include "shim/pair/state.h"

#define PAIR_NO_WITNESS "none" /* as the value of --witness */
#define PAIR_TOKEN_NEEDS_WITNESS "--witness-token-file requires --witness HOST:PORT"

struct pair_plan {
	const char *data_dir;
	const char *addresses;	   /* of this box, with commas; NULL: none */
	const char *witness;	   /* HOST:PORT, "hub", "none" or NULL */
	const char *witness_token; /* see witness_token.h; NULL: none */
	const char *policy;	   /* NULL: the default */
	bool overwrites;	   /* the database that is there */
	bool is_dry_run;	   /* pair_join() only checks */
};

/* Appends the token for the second box. */
enum err pair_create(const struct pair_plan *plan, struct buffer *token,
		     char problem[PAIR_PROBLEM_BYTES]);
enum err pair_join(const struct pair_plan *plan, struct bytes token,
		   char problem[PAIR_PROBLEM_BYTES]);
/* No server may use the folder.  ret_kept: where the data went, "" where they stayed. */
enum err pair_take_out(const char *data_dir, char ret_kept[PAIR_PROBLEM_BYTES],
		       char problem[PAIR_PROBLEM_BYTES]);
/* The same checks and the same ret_kept, but nothing is changed. */
enum err pair_try_take_out(const char *data_dir, char ret_kept[PAIR_PROBLEM_BYTES],
			   char problem[PAIR_PROBLEM_BYTES]);

/* A new second half for the box that is left: its own record gets the new key, and the token is
 * appended.  Nothing is written. */
enum err pair_invite(struct pair_box *box, struct buffer *token, char problem[PAIR_PROBLEM_BYTES]);

#endif
