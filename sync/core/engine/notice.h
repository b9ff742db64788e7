/* SPDX-License-Identifier: Apache-2.0 */
/* notice.h - the events that an engine reports to its host, for the log and for metrics.
 * Threads: the engine's thread. */
#ifndef SYNC_CORE_ENGINE_NOTICE_H
#define SYNC_CORE_ENGINE_NOTICE_H

#include "shim/base/bytes.h"

struct engine_peer;

enum notice_kind {
	NOTICE_PEER_READY,
	NOTICE_PEER_REFUSED,
	NOTICE_INCARNATION, /* this site began a new one; text says why */
	NOTICE_CLOCK_AHEAD, /* the peer's clock is wrong */
	NOTICE_SESSION_DONE,
	NOTICE_SESSION_BROKEN, /* a comparison broke off when some keys were staged */
	NOTICE_REVEAL_FAILED,  /* A commit of an unfinished reveal will be repeated. */
	NOTICE_BARRIER,
	NOTICE_WILDCARD_RELAYED,
	NOTICE_SIBLINGS, /* a merge left siblings */
	NOTICE_CLOSED,	 /* a write superseded siblings that its client never saw */
	NOTICE_UID_CONFLICT,
	NOTICE_ADOPTED,
	NOTICE_HELD, /* merged, but not shown: text says why */
	NOTICE_BAD_MESSAGE,
	NOTICE_AFTER_CUT,    /* all is here that came after a cut: text says what becomes of it */
	NOTICE_COMPLETED,    /* a deletion whose last finalizers went at two sites */
	NOTICE_RULES_DIFFER, /* the peer has other rules than this site */
	NOTICE_BASE_UNKNOWN, /* a delta could not be applied: sent again whole */
	NOTICE_DECIDED,	     /* a person decided of the key: text says what */
	NOTICE_COVER,	     /* this site takes other namespaces: text names them */
	NOTICE_ROLLBACK,     /* a restored backup wins over what the peer had */
	NOTICE_TOO_LARGE, /* what is known of the key cannot be told to the peer: text says why */
	NOTICE_IGNORED,	  /* A change is not applied and needs no operator (ignore.h). */
	NOTICE_ALLOCATED_TWICE, /* Two Services have the same node port or cluster IP. */
	NOTICE_MAY_BE_OLDER,	/* A peer's version has replaced a lost value (lost_value.h). */
	NOTICE_RESENT,		/* A write may be from before a rollback (resent.h). */
	NOTICE_JOURNAL_FULL,	/* The conflict journal is full, and has dropped values. */
	NOTICE_DELETED_DROPPED, /* Deleted objects were dropped for lack of space. */
	NOTICE_NO_ROOM,		/* A full resync does not fit on the disk. */
	NOTICE_OWNER_LOST,	/* An object is kept without its owner (lost_owner.h). */
	NOTICE_OWNERS_BACK,	/* The controller manager has to restart (recovery.h). */
	NOTICE_MISMATCH,	/* This server's data or the peer's is damaged (mismatch.h). */
	NOTICE_COMBINED,	/* The site has combined its change with the twin's (combiner.h). */
	NOTICE_ADMITTED,	/* A pending change has passed its trial (trials.h). */
	NOTICE_KINDS
};

struct notice {
	enum notice_kind kind;
	struct engine_peer *peer; /* or NULL */
	struct bytes key;
	const char *text;
};

#endif
