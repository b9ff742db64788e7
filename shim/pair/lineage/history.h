/* SPDX-License-Identifier: Apache-2.0 */
/* history.h - what a member remembers in order to notice a restore: of its own database, of its
 * peer, or of the witness.  It is stored as part of the member's state (state.h).
 *
 * Pure values, no ownership.  Errors: false means no memory, or a malformed record. */
#ifndef SHIM_PAIR_LINEAGE_HISTORY_H
#define SHIM_PAIR_LINEAGE_HISTORY_H

#include "shim/pair/lineage/lineage.h"

/* The end of the history of a database that is not open.  It is recorded at a clean shutdown, or
 * read from the corrupt file. */
struct history_tip {
	int64_t head, settled; /* see struct lineage, like users_revision */
	uint64_t term;	       /* the mark of the term that contains `head`; 0: unknown */
	uint64_t users_revision;
	bool is_exact;	/* the database had no later write */
	bool is_unread; /* the file could not be examined, so `head` may be far too low */
};

/* What a member with a corrupt database has last seen of its peer.  The values are stored. */
enum repair_standing {
	STANDING_UNKNOWN,
	STANDING_BEST_COPY, /* neither member serves, and the peer's data is no better */
	STANDING_PEER_LEADS,
	STANDING_PEER_CORRUPT, /* the peer may lead, but cannot send a full copy */
};

/* What a rebuild of a corrupt database would contain if its losses were accepted. */
struct repair_remains {
	int64_t head;	 /* 0: unknown */
	unsigned losses; /* enum rebuild_loss */
};

/* What a repair carries across its restarts (shim/pair/repair/decision.h). */
struct repair_notes {
	unsigned action; /* the enum repair_action for which the process restarts */
	int64_t common;	 /* the donor's history is identical up to this revision */
	unsigned tried;	 /* enum repair_attempt */
	enum repair_standing standing;
	bool is_for_next_start; /* otherwise a start discards these notes */
	bool is_suspended;	/* the next start uses the stand-in */
	bool can_run;		/* a server has run on the corrupt database without a fault */
	bool can_salvage;	/* ... or could, with placeholders for the lost values */
	bool is_compared; /* before the database was set aside; release 0.5.0 does not compare */

	struct repair_remains remains; /* according to the latest attempt */
	int64_t own_head;	       /* of the remains, without the peer's rows */
	bool can_accept;	       /* a single server would accept these losses by itself */
	int64_t peer_head;	       /* clients may have seen this revision at the peer */
};

struct pair_history {
	/* The database. */
	uint64_t cluster_id; /* 0: not recorded yet */
	bool is_adopting;    /* a full copy is about to replace the database */
	bool is_repairing;   /* a corrupt database was set aside, and the member is still stale */
	bool is_copied;	 /* the file was copied here, and the member has not been in sync since */
	int64_t settled; /* see struct lineage, like the next two */
	int64_t noted_from;
	uint64_t noted_users; /* the revision of the users when `noted_from` was recorded */
	struct lineage_release release;
	/* The jump past deferred writes that may have been lost, until the member is in sync again.
	 * It is recorded before it is made, so the head may still be below `to`.  0: none. */
	struct history_skip {
		int64_t from, to;
	} skip;
	uint64_t shared_term; /* the mark of the newest term in which the member was in sync */
	uint64_t chosen_id;   /* the cluster ID of a repaired database with which it is to lead */
	int64_t lost_from;    /* the oldest revision whose value a repair has lost; 0: none */
	struct history_tip tip;
	struct repair_notes repair;

	/* Counts changes of struct election_facts.  A peer whose count goes down was restored. */
	uint64_t serial;
	uint64_t peer_serial;
	int64_t peer_had;	/* the newest revision that the peer is known to have stored */
	uint64_t witness_epoch; /* from the witness's latest answer */

	unsigned incidents; /* enum pair_incident; they stay until an operator acknowledges them */
};

/* The record also holds the members of struct election_facts that concern restores. */
bool history_encode(const struct pair_history *history, const struct election_facts *facts,
		    struct buffer *out);
bool history_decode(struct bytes record, struct pair_history *ret_history,
		    struct election_facts *facts);

#endif
