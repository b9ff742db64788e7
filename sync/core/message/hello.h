/* SPDX-License-Identifier: Apache-2.0 */
/* hello.h - the message of the handshake.  message.h describes ownership and errors. */
#ifndef SYNC_CORE_MESSAGE_HELLO_H
#define SYNC_CORE_MESSAGE_HELLO_H

#include "sync/core/causal/vector.h"
#include "sync/core/group.h"

#define CHAIN_BYTES 8
#define RULES_HASH_BYTES 16

/* A place in a site's log: the hash over all rows up to the revision tells two histories apart that
 * gave out the same revision.  The incarnation is the one that wrote the row there, so that a point
 * is true whatever became of the site later. */
struct chain_point {
	int64_t revision;
	uint64_t hash;
	uint32_t incarnation;
};

#define CHAIN_OF_NO_ROW 1 /* a hash that proves nothing; a point with 0 is not kept */

/* Which API versions a site can decode under a prefix; empty list: any. */
struct storage_versions {
	struct bytes prefix;
	struct bytes *api_versions;
	size_t count;
};

/* The first message of each side, and again after a change of incarnation. */
struct hello {
	uint32_t protocol;	  /* the newest that the sender speaks */
	uint32_t protocol_oldest; /* ... and the oldest; 0: the same */
	uint32_t layout;	  /* CODEC_LAYOUT */
	struct site cluster;
	struct actor self;
	uint64_t nonce; /* of the running process: two with one site id are a clone */
	int64_t head;
	int64_t wall_ms;	       /* 0: not known */
	struct vector vectors[GROUPS]; /* the sender's */
	/* Of the receiver's log, by the sender's memory: where it stands, per group, and points
	 * before that, newest first. */
	uint32_t cursor_incarnation;
	int64_t cursors[GROUPS]; /* 0: none, wants a comparison of states */
	struct chain_point *points;
	size_t point_count;
	struct bytes namespaces; /* that the sender takes; empty: everything (rules_covers()) */
	uint8_t rules_hash[RULES_HASH_BYTES];
	struct storage_versions *versions;
	size_t version_count;
	struct bytes *key_ids; /* encryption keys that the sender's apiserver has */
	size_t key_id_count;
	bool is_hub;
	/* false: who the sender is, no more.  true: the sender knows who the receiver is, and what
	 * it says of the receiver's log counts. */
	bool is_answer;
	struct site *clouds; /* all hubs that the sender has heard of */
	size_t cloud_count;
	/* Which box it is, of several with one certificate: this life of its process, and the last
	 * one before it of which a hub has heard (sync/enrol/box.h).  0: not said. */
	uint64_t run;
	uint64_t run_before;
	/* Of servers that have one identity in turns, and one run: the highest has it.  0: there is
	 * one alone. */
	uint64_t turn;
	/* In an introduction: the hub's newest removals of sites, which a site keeps for the hub
	 * and cannot read (sync/enrol/recovery.h). */
	struct bytes revocations;
	uint64_t held_digest; /* From a hub: the digest of the report that it has. */
	/* sync/core/engine/incarnation/proofs.h: the first revision of the sender that no peer has
	 * acknowledged, and in an answer, the proofs for the receiver.  Releases up to 0.5.0 send
	 * 0. */
	int64_t proofs_from;
	struct bytes proofs;
	bool has_local_rules; /* sync/core/engine/peer/site_rules.h */
	struct bytes local_rules;
	bool rolls_back; /* The sender has a rollback to write, and says hello again after it. */
	/* With commas between them: those that a hub advertises, or all that a site knows. */
	struct bytes hub_addresses;
	bool merges_nodes; /* This field and the next are described in peer/edit_merging.h. */
	int64_t written_behind;
	struct bytes release;	    /* KEDGE_VERSION; empty up to release 0.7.0 */
	uint64_t lost_edits_digest; /* sync/core/engine/decision/lost_edit_sync.h */
	uint64_t admitted_digest;   /* sync/core/engine/trial/admitted.h */
	/* Sent but never read.  Without them, releases up to 0.7.0 turn these features off. */
	bool takes_health, tells_gated, takes_segments;
	bool checks_receipts, shares_held, supports_access;
};

#endif
