/* SPDX-License-Identifier: Apache-2.0 */
/* membership.h - creates, joins and leaves a pair, by creating and removing DATA_DIR/pair/state.
 *
 * The first member generates the keys of both members, and the join token carries the second key.
 * Each member thus knows its peer's key from the start, and never has to accept an unknown key.
 *
 * Threads: any.  Errors: a message in problem[]. */
#ifndef SHIM_PAIR_MEMBERSHIP_MEMBERSHIP_H
#define SHIM_PAIR_MEMBERSHIP_MEMBERSHIP_H

#include "shim/pair/state.h"

#define PAIR_NO_WITNESS "none" /* as the value of --witness */
#define PEER_ADDRESS_USAGE "--peer-address requires up to four addresses such as 10.0.0.2:2392"
#define POLICY_SAFE_COST \
	"With the policy safe, a member that reaches neither its peer nor the witness does not" \
	" take over."
#define POLICY_AVAILABLE_COST \
	"With the policy available, a member that reaches neither its peer nor the witness takes" \
	" over, even if it lacks recent writes. If both members do, a workload can run twice," \
	" and the later merge keeps only one of two conflicting writes."
#define PAIR_TOKEN_NEEDS_WITNESS "--witness-token-file requires --witness HOST:PORT"

struct pair_plan {
	const char *data_dir;
	const char *addresses;	   /* of this member, comma-separated; NULL: none */
	const char *witness;	   /* HOST:PORT, "hub", "none" or NULL */
	const char *witness_token; /* see witness_token.h; NULL: none */
	const char *policy;	   /* NULL: the default */
	bool overwrites;	   /* an existing database may be replaced */
	bool is_dry_run;	   /* pair_join() only checks */
};

/* Appends the join token for the second member. */
enum err pair_create(const struct pair_plan *plan, struct buffer *token,
		     char problem[PAIR_PROBLEM_BYTES]);
enum err pair_join(const struct pair_plan *plan, struct bytes token,
		   char problem[PAIR_PROBLEM_BYTES]);
/* No server may be using the directory. ret_kept: the new path of the database, or "" if the
 * database stays in place. */
enum err pair_remove_member(const char *data_dir, char ret_kept[PAIR_PROBLEM_BYTES],
			    char problem[PAIR_PROBLEM_BYTES]);
/* The same checks and the same ret_kept, but nothing is changed. */
enum err pair_check_removal(const char *data_dir, char ret_kept[PAIR_PROBLEM_BYTES],
			    char problem[PAIR_PROBLEM_BYTES]);

/* Renames the directory sync to sync.left-N, for example so that a former member does not become a
 * clone of its peer's site. */
enum err pair_set_sync_aside(const char *data_dir, char problem[PAIR_PROBLEM_BYTES]);

/* Prepares a new peer for the remaining member: puts the new key's fingerprint into that member's
 * record, and appends the join token.  Nothing is written to the disk. */
enum err pair_invite(struct member_record *member, struct buffer *token,
		     char problem[PAIR_PROBLEM_BYTES]);

#endif
