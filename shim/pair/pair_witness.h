/* SPDX-License-Identifier: Apache-2.0 */
/* pair_witness.h - a member's requests to its witness, one at a time.  The member also polls the
 * witness, so that it knows before a failover whether the witness responds and knows the pair.
 *
 * Threads: the pair's loop.  Internal to shim/pair. */
#ifndef SHIM_PAIR_PAIR_WITNESS_H
#define SHIM_PAIR_PAIR_WITNESS_H

#include "shim/pair/core.h"
#include "shim/pair/witness/witness.h"

struct witness_setting {
	char address[PAIR_ADDRESS_BYTES]; /* "": no witness */
	uint8_t key[KEY_FINGERPRINT_BYTES];
	uint8_t credential[PAIR_CREDENTIAL_BYTES];
};

struct pair_witness {
	struct pair_core *core;
	struct witness_client *client; /* NULL: the pair has no witness */
	struct loop_timer poll_timer;
	uint64_t run;	/* from the latest reply that said that the pair is unknown */
	uint64_t epoch; /* the highest epoch that the witness has reported */
	/* For a hub behind a metered link. */
	unsigned polls_to_skip;
	unsigned failures; /* consecutive requests without a good reply */

	uint64_t connections; /* pair_hooks.hub_connections at the last tick */
	unsigned quick_polls; /* left until the hub has confirmed that it knows the pair */
	unsigned early_polls; /* made since the witness last knew the pair */
	bool is_busy;
	bool is_voting;	 /* the request in progress asks for a vote */
	bool is_hurried; /* its failure would say nothing about the witness */
	/* Requests to send when the request in progress has finished. */
	bool wants_vote, wants_registration, wants_poll;
};

enum err pair_witness_start(struct pair_witness *witness);
/* Call it when the stored state names another witness. */
enum err pair_witness_restart(struct pair_witness *witness);
void pair_witness_stop(struct pair_witness *witness);
/* Call it every second. */
void pair_witness_tick(struct pair_witness *witness);
/* Call it when the members have connected. */
void pair_witness_withdraw_vote(struct pair_witness *witness);

/* These report their result to the election, at once or later. */
void pair_witness_request_vote(struct pair_witness *witness);
void pair_witness_poll(struct pair_witness *witness);
void pair_witness_register(struct pair_witness *witness);

struct witness_setting witness_setting_of(const struct member_record *member);
void pair_witness_locate(const struct pair_core *core, const struct witness_setting *setting,
			 struct witness_endpoint *ret_at);

#endif
