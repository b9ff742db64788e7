/* SPDX-License-Identifier: Apache-2.0 */
/* reconfigure.h - `kedge pair set`: changes the witness, the policy or one member's addresses
 * while the pair runs.
 *
 * Two members that asked different witnesses for the same epoch could both get a vote.  So a change
 * is a two-phase commit within one session and one epoch.  The member that receives the command is
 * the coordinator, and the other one is the participant:
 *
 *     coordinator                                 participant
 *     listen on old and new addresses
 *     query the new witness
 *     proposal                             ->     check that witness and addresses answer
 *                                          <-     write "pending", accept
 *     register the pair at the new witness
 *     write the settings, generation + 1   ->     write the settings, clear "pending"
 *     remove the pair from the old witness <-     confirm
 *
 * - A pending member requests no vote, and does not act as its own witness, also after a restart.
 *   It connects to both the old and the new addresses.
 * - The coordinator's write is the commit.  If the session ends before, the change is dropped.
 * - Every message carries the sender's committed settings, and the higher generation wins.  So one
 *   message from the other member tells a pending member the outcome, and also updates a member
 *   that was restored from an older image.  It is sent before the first state of an election.
 * - The pair is registered only after the participant has accepted.  That proves that the
 *   participant holds no vote which the witness has forgotten (see register_at_witness()).
 * - While a new policy is pending, the participant acts on `safe` and reports `available`.
 *   A member thus reports `safe` only if neither member can lead without a vote.
 *
 * Keys identify the members and the witness, so addresses need no agreement.  If the pair is not in
 * sync, a member changes them by itself, and the generation stays (relocate.c).
 *
 * Threads: reconfigure_submit() from any; everything else on the pair's thread. */
#ifndef SHIM_PAIR_MEMBERSHIP_RECONFIGURE_H
#define SHIM_PAIR_MEMBERSHIP_RECONFIGURE_H

#include "shim/pair/pair_witness.h"
#include "shim/pair/transport/addresses.h"
#include "shim/pair/witness/witness_token.h"

struct reconfigure;

/* The values are those of Policy in api/proto/pair_settings.proto. */
enum pair_policy { POLICY_UNSPECIFIED, POLICY_SAFE, POLICY_AVAILABLE };

/* The caller's memory, until done() is called on the pair's thread. */
struct reconfigure_request {
	char witness[PAIR_ADDRESS_BYTES];	 /* HOST:PORT, "hub" or "none"; "": unchanged */
	char witness_token[WITNESS_TOKEN_BYTES]; /* "": none */
	struct addresses addresses;		 /* of this member; empty: unchanged */
	struct addresses peer_addresses;	 /* ignored while the peer is connected */
	enum pair_policy policy;
	bool is_local; /* a result: only this member has stored the change */
	/* error is NULL when the change is stored. It is valid during the call. */
	void (*done)(struct reconfigure_request *request, const char *error);
	/* Not NULL: `kedge pair replace` with `addresses` and `policy` instead, see replace.h. */
	struct buffer *invitation;
	bool is_dry_run; /* with an invitation: only replace_check() */

	struct loop_task task;
	struct reconfigure *change;
};

void reconfigure_submit(struct reconfigure *change, struct reconfigure_request *request);

/* --- internal to shim/pair -------------------------------------------------------------------- */

struct proposal {
	uint64_t id; /* random; 0: there is none */
	uint64_t epoch;
	enum pair_policy policy;
	bool changes_witness;
	struct witness_setting witness;
	struct addresses addresses; /* the coordinator's new ones; empty: unchanged */
};

enum reconfigure_stage {
	RECONFIGURE_IDLE,
	RECONFIGURE_RELOCATING,	 /* checks a moved witness, without the other member */
	RECONFIGURE_QUERYING,	 /* the new witness */
	RECONFIGURE_PROPOSED,	 /* waits for the participant */
	RECONFIGURE_REGISTERING, /* at the new witness */
	RECONFIGURE_COMMITTED,	 /* waits for the participant's confirmation */
	RECONFIGURE_RELEASING,	 /* the old witness */
};

/* Zeroed memory is idle. */
struct reconfigure {
	struct pair_core *core;
	struct pair_witness *witness;
	struct loop_timer replacing; /* runs between `kedge pair replace` and the restart */
	bool has_invited;	     /* from `kedge pair replace` until this process ends */

	/* As the coordinator. */
	enum reconfigure_stage stage;
	struct reconfigure_request *request;
	struct proposal own;
	struct witness_setting former;
	uint64_t witness_run;
	struct loop_timer timeout;

	/* As the participant: the proposal that is open in this session. */
	struct proposal other;
};

/* A session has begun or ended.  Call it before the election sends anything in a new session. */
void reconfigure_on_session(struct reconfigure *change);
/* The first state of this session has arrived from a peer that understands settings. */
void reconfigure_on_peer(struct reconfigure *change);
/* Takes a message of TRANSPORT_CONTROL. False: it is not about settings. */
bool reconfigure_receive(struct reconfigure *change, struct bytes message);
void reconfigure_stop(struct reconfigure *change);

#endif
