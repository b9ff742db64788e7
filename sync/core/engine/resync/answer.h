/* SPDX-License-Identifier: Apache-2.0 */
/* answer.h - the answering side of a full resync.
 *
 * answer_open.c pins a revision, scans it, and reports it to the peer.  answer.c then answers the
 * peer's comparisons and fetches.
 *
 * A peer that loses patience or its connection opens a new resync.  That resync takes over a long
 * scan that the peer has not used yet, because a second scan would take just as long.  The older
 * revision is as valid as an answer that the network has delayed.
 *
 * Threads: the engine's thread. */
#ifndef SYNC_CORE_ENGINE_RESYNC_ANSWER_H
#define SYNC_CORE_ENGINE_RESYNC_ANSWER_H

#include "sync/core/engine/resync/snapshot.h"
#include "sync/core/ledger/unseen.h"

struct answering {
	uint64_t session;	/* the asker's number */
	uint64_t first_session; /* that the scan was begun for */
	uint64_t number;	/* ours */
	uint64_t nonce;
	struct snapshot *snapshot;
	struct suspension origin;   /* the two servers when the revision was pinned */
	bool is_mute;		    /* the group was stale at that time (cover.h) */
	uint64_t slices;	    /* that the scan has taken */
	bool is_reported;	    /* The peer has been sent the result of the scan. */
	int64_t report_due_ms;	    /* for the next report of progress */
	bool is_used;		    /* The peer has compared or fetched. */
	struct unseen_index unseen; /* the whole journal, which the scan reads after the snapshot */
	struct unseen_cursor unseen_cursor;
	bool has_sent_keys; /* in the last page; the peer stores it before it asks for more */
	struct timed_batch compared;
	struct suspension suspension;
	bool is_stuck; /* a key is too large for the peer */
};

static inline bool answering_is_scanned(const struct answering *answering)
{
	return answering->unseen_cursor.is_done;
}

void answer_open(struct engine_peer *peer, const struct session_open *open);
/* Pins a revision for the peer's request as soon as that is safe, and sends the reports that are
 * due. */
void answer_pump(struct engine_peer *peer);
/* Reads the next slice of each unfinished scan, also of a suspended one. */
void answers_continue(struct engine *engine);

void answer_compare(struct engine_peer *peer, const struct session_compare *compare);
void answer_fetch(struct engine_peer *peer, const struct session_fetch *fetch);
void answer_closed(struct engine_peer *peer, const struct session_close *closed);
void answer_close(struct engine_peer *peer);

#endif
