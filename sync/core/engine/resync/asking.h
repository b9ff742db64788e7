/* SPDX-License-Identifier: Apache-2.0 */
/* asking.h - a comparison that this site asks for, as its files know it: ask.c opens it and finds
 * what differs, ask_pages.c stages that, and reveal.h ends it. */
#ifndef SYNC_ENGINE_ASKING_H
#define SYNC_ENGINE_ASKING_H

#include "sync/core/engine/resync/early_merge.h"
#include "sync/core/engine/resync/snapshot.h"
#include "sync/core/engine/resync/stage.h"
#include "sync/core/engine/resync/suspend.h"

struct stage_reuse { /* ask_reuse.c */
	struct reused_key *list;
	size_t count;
	size_t capacity;
	struct stage_cursor cursor;
};

struct asking {
	struct engine *engine;
	struct engine_peer *peer; /* NULL while it is suspended */
	struct suspension suspension;
	struct stage stage;
	size_t staged_bytes; /* without deletions */
	size_t record_bytes; /* the room that the whole stage takes, for a hub's reserve */
	struct early_merge early;
	/* An earlier attempt has left a stage that may not fit.  The peer may have deleted those
	 * keys since, so the comparison ends first, and the first `outdated` keys are the staged
	 * ones. */
	bool lacks_room;
	size_t outdated;
	size_t outdated_bytes; /* of their records, less the bytes that have replaced them */
	enum group group;
	uint64_t session;
	uint64_t answer; /* the peer's number for it; 0: not opened yet */
	uint64_t nonce;
	struct snapshot *mine;
	struct vector theirs; /* pinned */
	int64_t revision;     /* of the peer's log */
	uint32_t incarnation;
	struct chain_point chain;
	bool has_their_root; /* The peer has finished its scan, and `chain` is known too. */
	uint8_t their_root[STATE_HASH_BYTES];
	bool has_equal_vectors; /* at the two pinned revisions */
	struct stage_reuse reuse;
	bool has_begun;	     /* Both scans have ended, and the first round was computed. */
	int64_t reported_ms; /* when the peer was last shown that the scan progresses */
	bool is_overdue;     /* at the previous tick */
	/* Both sides have the same vector and other keys: asking_judge() says what that means. */
	bool is_doubted;
	uint8_t root[STATE_HASH_BYTES]; /* this side's */
	bool is_compared;
	bool is_ending;
	enum err failure;   /* why it was aborted */
	bool is_over;	    /* the vector was taken over */
	struct arena arena; /* of the keys */
	struct bytes *keys; /* to be fetched */
	size_t count;
	size_t capacity;
	size_t asked; /* of them */
	size_t came;  /* ... and of those */
	size_t done;  /* ... and of those staged */
	size_t late;
	int64_t moved_ms;
	int64_t opened_ms;
	int64_t resumed_ms; /* equals moved_ms until a resumed resync makes progress */
	/* The next round of the comparison.  It waits while the keys found so far are fetched. */
	struct buffer next_compare;
	struct timed_batch compared;
	struct pace fetch_pace; /* in keys */
	struct timed_batch fetched;
};

static inline size_t compare_bytes_max(const struct engine_peer *peer)
{
	size_t bytes = peer->transfers.pace.size;

	return bytes < RECONCILE_MESSAGE_BYTES ? bytes : RECONCILE_MESSAGE_BYTES;
}

void ask_pump(struct engine *engine);
/* Ends a resync for which the peer has shown no progress for too long. */
void ask_tick(struct engine *engine);
/* Reads the next slice of this side's scan, and begins to compare once both scans have ended. */
void ask_continue(struct engine *engine);
/* On a new connection, repeats the request that the resync is waiting for. */
void asking_repeat(struct asking *asking);
void ask_opened(struct engine_peer *peer, const struct session_opened *opened);
void ask_compare(struct engine_peer *peer, const struct session_compare *compare);
void ask_page(struct engine_peer *peer, struct inbound *inbound);
void ask_end(struct engine *engine); /* lets go of it, whatever its state */
/* A key that another merge wrote, maybe while a comparison of its group is under way. */
void ask_late(struct engine *engine, enum group group, struct bytes key);
bool ask_has(const struct engine *engine, uint64_t session);
bool ask_is_for(const struct engine *engine, const struct engine_peer *peer);

/* Fetches what is left, or ends the comparison. */
void asking_go_on(struct asking *asking);
/* The peer need not keep what it pinned for its answer. */
void asking_close(struct engine_peer *peer, uint64_t answer);
/* Lets go of it, to try again from the start; a fault ends the engine. */
void asking_abort(struct engine *engine, enum err e);
/* peer_status.check: what both had at a common moment. */
void asking_judge(struct asking *asking, bool is_equal);
enum err asking_want(struct asking *asking, struct bytes key);
/* Sends next_compare. */
void asking_say_compare(struct asking *asking);

/* ask_fetch.c: requests the next keys. */
void asking_fetch(struct asking *asking);
void asking_sort_left(struct asking *asking); /* the keys to request; removes duplicates */
/* Moves the keys that are staged already to the front, and no longer counts their bytes. */
enum err asking_put_outdated_first(struct asking *asking);
void asking_say_fetch(struct asking *asking, size_t first, size_t count);
/* Counts the page's keys as received. */
void asking_note_page(struct asking *asking, const struct session_page *page);

/* ask_reuse.c: call it before the comparison begins, until reuse.cursor.is_done is set. */
enum err asking_reuse(struct asking *asking, struct scan_slice *slice);
/* Adds all staged keys to those that are fetched. */
enum err asking_want_staged(struct asking *asking);
/* Computes stage_overlap() for the key at both pinned revisions. */
enum err asking_overlap(struct asking *asking, struct bytes key, struct arena *scratch,
			uint64_t *ret_overlap);

#endif
