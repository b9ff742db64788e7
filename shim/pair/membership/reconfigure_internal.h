/* SPDX-License-Identifier: Apache-2.0 */
/* reconfigure_internal.h - what the files of `kedge pair set` share. The pair's thread only.
 *
 * reconfigure.c is the coordinator, reconfigure_peer.c handles the other member's messages,
 * reconfigure_wire.c encodes them, and reconfigure_probe.c does what blocks.  relocate.c changes
 * addresses without the other member. */
#ifndef SHIM_PAIR_MEMBERSHIP_RECONFIGURE_INTERNAL_H
#define SHIM_PAIR_MEMBERSHIP_RECONFIGURE_INTERNAL_H

#include "shim/pair/membership/reconfigure.h"

/* Settings of api/proto/pair_settings.proto. */
struct settings_message {
	uint8_t member[PAIR_ID_BYTES];
	uint64_t generation;
	struct witness_setting witness;
	uint64_t witness_moves;
	enum pair_policy policy;
	struct addresses addresses;
	struct proposal proposal;
	bool is_pending;
	uint64_t answers;
	char refusal[PAIR_PROBLEM_BYTES];
};

/* --- reconfigure.c ---------------------------------------------------------------------------- */

/* Answers the request. */
void reconfigure_finish(struct reconfigure *change, const char *error);
/* Aborts a change that is not committed yet. */
void reconfigure_give_up(struct reconfigure *change, const char *prefix, const char *cause);
/* Stores the new addresses of this member with this witness.  False: the request has failed. */
bool reconfigure_commit(struct reconfigure *change, const struct witness_setting *witness);

/* --- relocate.c ------------------------------------------------------------------------------- */

/* Whether the request could consist of new addresses only. */
bool relocate_is_possible(const struct reconfigure *change);
void relocate_begin(struct reconfigure *change);

/* --- reconfigure_wire.c ----------------------------------------------------------------------- */

/* Sends this member's settings and its open proposal. answers: the id of the other member's
 * proposal, or 0. refusal: "" accepts it. */
void settings_send(struct reconfigure *change, uint64_t answers, const char *refusal);
/* False: the bytes are another message, or invalid. */
bool settings_decode(struct bytes bytes, struct settings_message *ret_message);

/* --- reconfigure_probe.c ---------------------------------------------------------------------- */

struct probe;
typedef void probe_done_fn(struct reconfigure *change, const struct probe *probe);

/* Network requests that run on a pool thread. */
struct probe {
	uint64_t id;			 /* of the proposal */
	struct witness_endpoint witness; /* address "": none is asked; a zeroed key is filled in */
	struct witness_request question; /* its pair and member are filled in */
	struct addresses addresses;	 /* each must accept a TCP connection */
	probe_done_fn *done;		 /* not called once the pair is stopping */
	struct witness_reply reply;
	char error[PAIR_PROBLEM_BYTES]; /* "": all answered, and the witness did not refuse */

	struct loop_job job;
	struct reconfigure *change;
};

/* Runs a copy of the probe. If that is impossible, calls done() with an error at once. */
void probe_start(struct reconfigure *change, struct probe *probe);

/* --- reconfigure_peer.c ----------------------------------------------------------------------- */

/* Whether the pair is connected and in sync in this epoch. */
bool reconfigure_is_in_sync(const struct reconfigure *change, uint64_t epoch);
/* Makes the state durable with this witness, and uses the witness. False: the process ends. */
bool reconfigure_store(struct reconfigure *change, const struct witness_setting *witness);
/* Dials the stored addresses of the other member from now on. */
void reconfigure_connect(struct reconfigure *change);
/* Adopts the settings in a message, and checks its proposal.  False: the process ends. */
bool reconfigure_participate(struct reconfigure *change, const struct settings_message *message);

#endif
